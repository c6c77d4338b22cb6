using System.Globalization;
using Ccr.TestRunner;

CultureInfo.DefaultThreadCurrentCulture = CultureInfo.InvariantCulture;
if (args.Contains("-h") || args.Contains("--help"))
{
    Console.WriteLine(Options.Usage);
    return 0;
}

try
{
    Checkout checkout = Checkout.Current;
    return await new TestRun(checkout, Options.Parse(args, checkout.GroupOf)).RunAsync();
}
catch (UsageException wrong)
{
    await Console.Error.WriteLineAsync($"test: {wrong.Message}");
    return 2;
}
