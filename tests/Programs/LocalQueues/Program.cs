using System.Globalization;
using Ccr.LocalQueues;

// Arguments: a verb that is ignored, the queue's name, and a connection string. Each line of input is one measurement.
Func<int, Task> sell = args[1] switch
{
    "ccr" => await CcrQueue.StartAsync(args[2]),
    "wolverine" => await WolverineQueue.StartAsync(args[2]),
    _ => HangfireQueue.Start(args[2]),
};
Console.WriteLine("ready");
while (Console.ReadLine()?.Split(' ') is [string kind, string number])
{
    int count = int.Parse(number, CultureInfo.InvariantCulture);
    double result = await (kind == "rate" ? Load.RateAsync(sell, count) : Load.DelayAsync(sell, count));
    Console.WriteLine(result.ToString(CultureInfo.InvariantCulture));
}
