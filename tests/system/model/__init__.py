"""Takes the random steps of a user on real processes, and compares every result with a model.

    plan       turns a seed into steps
    play       runs the steps of one seed
    world      the state of a run, and commands that are repeated until they succeed
    nodes      the processes of a cluster
    services   the processes that follow it
    bucket     the model: which events a bucket must hold, and which it may hold
    writes, deletions, operations      the steps
    drill, disks                       the steps of the story of lost disks
    reads, copies, column_files, completeness, losses      the checks
    files      finds events in the files that the product writes
"""
