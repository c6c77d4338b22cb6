using Ccr.TestSupport.Framework;
using Xunit.Sdk;
using Xunit.v3;

// Part of every suite. A process runs one test at a time, and ./ccr test decides how many processes run.
// With a limit on its threads, xunit would give the thread pool more threads than an application has.
[assembly: Parallelization(Mode = ParallelMode.None, MaxThreads = -1)]
[assembly: TestCollectionOrderer<NameOrder>, TestClassOrderer<NameOrder>, TestMethodOrderer<NameOrder>]
[assembly: TestFramework(typeof(SuiteFramework))]
[assembly: AssemblyFixture<CostRecorder>]
