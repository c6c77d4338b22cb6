// Two classes at a time: each runs several processes.
[assembly: CollectionBehavior(MaxParallelThreads = 2)]
