"""One file for each operation or fault.

run(env, rng)          does it while the workloads run, and tells the model what it may delete.
afterwards(env, rng)   is optional. It runs when the workloads have stopped and all nodes are ready.
is_possible(env)       is optional. An operation is postponed until this holds.
"""
