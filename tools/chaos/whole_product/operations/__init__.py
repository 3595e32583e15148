"""One file for each operation or fault.

run(env, rng)          does it while the workloads run, and tells the model what it may delete.
afterwards(env, rng)   is optional. It runs when the workloads have stopped and all nodes are ready.
is_possible(env)       is optional. An operation is postponed until this holds.
VARIANTS               is optional. It holds the names of the variants, and `run` then takes one as its third argument.
allows(env, variant)   is optional. It says whether a variant is possible.

An operation that runs beside the workload `histories` must call env.show_effect.
"""
