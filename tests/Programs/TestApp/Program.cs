// The first argument names the program. The class of each program describes its other arguments.
using Ccr.TestApp.CommitWays;
using Ccr.TestApp.FileWays;
using Ccr.TestApp.Health;
using Ccr.TestApp.Hosting;
using Ccr.TestApp.Http;
using Ccr.TestApp.Load;
using Ccr.TestApp.Lookup;

Func<string[], Task> program = args[0] switch
{
    "commit-ways" => CommitWaysProgram.RunAsync,
    "file-ways" => FileWaysProgram.RunAsync,
    "health" => HealthProgram.RunAsync,
    "hosting" => HostingProgram.RunAsync,
    "http" => HttpProgram.RunAsync,
    "load" => LoadProgram.RunAsync,
    "lookup" => LookupProgram.RunAsync,
    _ => throw new ArgumentException($"There is no program {args[0]}."),
};
await program(args[1..]);
