using System.CommandLine;
using System.CommandLine.Parsing;
using Ccr.Common.Settings;
using Ccr.Node;
using Ccr.Protocol;
using Ccr.Services.Hosting;

// ccr-node: one node in the foreground. "up" may be left out, for there is nothing else that it does.
string[] words = args is ["up", ..] or ["--version"] ? args : ["up", .. args];
if (words.Any(word => word.Split('=')[0] == UpCommand.Config))
{
    return await ServiceProgram.RunAsync("ccr-node", words[1..], NodeRun.Parts);
}

RootCommand root = new("A node of Ccr: CCR Manager, Location Server and file Server in one process.")
{
    UpCommand.Create(),
};
ArgumentFile files = new(CommandLineParser.SplitCommandLine);
ParseResult parsed = root.Parse(words, new() { ResponseFileTokenReplacer = files.TryRead });
if (parsed.Errors.Count > 0)
{
    Console.Error.WriteLine($"{UpCommand.Name}: {Printable.Of(parsed.Errors[0].Message)} See {UpCommand.Name} --help.");
    return ServiceProgram.ExitMisconfigured;
}

// The host itself listens for Ctrl-C and SIGTERM.
return await parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });
