// Part of every suite. A process runs one test at a time, and ./ccr test decides how many processes run.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
[assembly: TestCollectionOrderer("Ccr.TestSupport.NameOrder", "Ccr.TestSupport")]
[assembly: TestFramework("Ccr.TestSupport.SkippingFramework", "Ccr.TestSupport")]
