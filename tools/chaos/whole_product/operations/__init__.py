"""One file for each operation or fault.

run(world, draw)          does it while the workloads run, and tells the model what it may delete.
afterwards(world, draw)   is optional. It runs when the workloads have stopped and all nodes are ready.
is_possible(world)        is optional. An operation is postponed until this holds.
"""
