using System.Diagnostics.Metrics;
using System.Runtime;

namespace Ccr.TestApp.CommitWays;

/// <summary>What this process has done since its start.</summary>
internal static class Counts
{
    /// <summary>Bytes, CPU seconds, work items of the thread pool, messages to a peer, and the JIT's seconds.</summary>
    public static double[] Read() =>
    [
        GC.GetTotalAllocatedBytes(precise: true), Environment.CpuUsage.TotalTime.TotalSeconds,
        ThreadPool.CompletedWorkItemCount, HandLink.Sent + MessagesOfManager(),
        JitInfo.GetCompilationTime().TotalSeconds,
    ];

    private static double MessagesOfManager()
    {
        double sum = 0;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "ccr.peer.messages")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => sum += value);
        listener.Start();
        listener.RecordObservableInstruments();
        return sum;
    }
}
