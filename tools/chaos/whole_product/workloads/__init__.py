"""One file for each workload.

prepare(world)      is optional. It runs once, before the first step.
step(world, draw)   does one thing, tells the model, and returns whether it was acknowledged. It runs beside every operation.
check(world)        is optional. It runs in a quiet cluster and raises a Finding.
"""
