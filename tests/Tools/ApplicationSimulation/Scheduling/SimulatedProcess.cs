using System.Reflection;

namespace Ccr.ApplicationSimulation.Scheduling;

/// <summary>A process, with its own values of the product's static fields.</summary>
internal sealed class SimulatedProcess(string name)
{
    /// <summary>The static fields that hold state, and not a cache. A seed does not repeat if one is missing.</summary>
    public static readonly (string Assembly, string Type, string Field)[] Statics =
    [
        ("Ccr.Runtime", "Ccr.SystemTransactions.AmbientScopes", "s_live"),
        ("Ccr.Client", "Ccr.Client.TransactionContext", "<Scopes>k__BackingField"),
        ("Ccr.Databases", "Ccr.Resources.Xa.OpenTransaction", "ByOwner"),
        ("Ccr.Databases", "Ccr.Resources.Xa.WaitMonitor", "Detector"),
        ("Ccr.Databases", "Ccr.Resources.Xa.WaitMonitor", "s_detecting"),
        ("Ccr.Databases", "Ccr.Resources.Xa.WaitMonitor", "s_isRunning"),
        ("Ccr.Databases", "Ccr.Resources.Xa.Registration", "Entries"),
        ("Ccr.Databases", "Ccr.Resources.Xa.Registration", "Deciding"),
        ("Ccr.CcrManager", "Ccr.CcrManager.MetricSources", "s_sources"),
        ("Ccr.Common", "Ccr.Transport.OwnListeners", "s_listeners"),
    ];

    private static FieldInfo[]? s_fields;
    private static SimulatedProcess? s_loaded;

    private readonly object?[] _values = [.. Fields.Select(field => Initial(field.FieldType))];

    public string Name => name;

    public bool IsDead { get; set; }

    public bool IsFrozen { get; set; }

    /// <summary>What became due while it was frozen.</summary>
    public List<Scheduler.Step> Held { get; } = [];

    public List<Scheduler.BlockedThread> Blocked { get; } = [];

    private static FieldInfo[] Fields => s_fields ??=
    [
        .. Statics.Select(one => Type.GetType($"{one.Type}, {one.Assembly}", throwOnError: true)!
            .GetField(one.Field, BindingFlags.Static | BindingFlags.NonPublic)
            ?? throw new MissingFieldException(one.Type, one.Field)),
    ];

    public void LoadStatics()
    {
        for (int i = 0; s_loaded != this && i < Fields.Length; i++)
        {
            s_loaded?._values[i] = Fields[i].GetValue(null);
            Fields[i].SetValue(null, _values[i]);
        }

        s_loaded = this;
    }

    private static object? Initial(Type type) =>
        type.IsArray ? Array.CreateInstanceFromArrayType(type, 0)
        : type == typeof(Task) ? Task.CompletedTask
        : type.IsInterface ? null
        : Activator.CreateInstance(type);
}
