"""One file for each workload.

prepare(env)     is optional. It runs once, before the first step.
step(env, rng)   does one thing, tells the model, and returns whether it was acknowledged. It runs beside every operation.
resume(env)      is optional. It runs after each operation, in a quiet cluster, before the next step.
check(env)       is optional. It runs in a quiet cluster and raises a Finding.
"""
