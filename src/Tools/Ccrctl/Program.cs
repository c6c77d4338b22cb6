using Ccr.Ccrctl;
using Ccr.Os;

ConsoleText.UseUnicode();
return await CommandLine.RunAsync(args, Terminal.OfProcess, CancellationToken.None);
