using Ccr.Resources.Xa;

namespace Ccr.Databases.Branches.Application;

/// <summary>
/// The flow of one SaveChanges. Other connections wait until the save has released its savepoint. Code that the save
/// itself calls, such as a command interceptor, must not wait for that.
/// </summary>
internal sealed class SaveFlow
{
    private static readonly AsyncLocal<SaveFlow?> Ambient = new();

    private readonly SaveFlow? _outer = Ambient.Value?.Running;
    private XaTransaction? _savepoint;

    private SaveFlow? Running => _savepoint is { IsOver: false } ? this : _outer?.Running;

    /// <summary>
    /// Marks the rest of the calling method as a save. The caller must not be an async method of Ccr.
    /// </summary>
    public static void Enter() => Ambient.Value = new SaveFlow();

    /// <summary>Records the savepoint of the save that is running.</summary>
    public static void Holds(XaTransaction savepoint) => Ambient.Value?._savepoint = savepoint;

    /// <summary>True if the save with this savepoint has called the running code.</summary>
    public static bool IsInside(XaTransaction savepoint)
    {
        SaveFlow? flow = Ambient.Value;
        while (flow is not null && flow._savepoint != savepoint)
        {
            flow = flow._outer;
        }

        return flow is not null;
    }
}
