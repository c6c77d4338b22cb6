using Ccr.Services.Files;
using Ccr.Services.Hosting;

// ccr-files: the file Server of one node, as a process of its own.
return await ServiceProgram.RunAsync("ccr-files", args, FilesPart.Create());
