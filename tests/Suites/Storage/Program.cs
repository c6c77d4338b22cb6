using Ccr.AtomicActionLog.Tests;
using Ccr.Resources.Files.Tests.Support;

return args switch
{
    ["append", string directory, string first] => AppendingProgram.Run(directory, first),
    [string part] => await InProcessRunner.RunAsync(part),
    _ => await ChildProgram.RunAsync(args),
};
