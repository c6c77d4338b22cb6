using Ccr.Databases.Branches.Sharing;
using Ccr.Resources.Xa;
using Ccr.Sidecar.PostgreSql.Machine;

namespace Ccr.Sidecar.PostgreSql;

/// <summary>Asks for deferred triggers before the commit, unless all writes had the session's last settings.</summary>
internal sealed class DeferredTriggers(XaBranch branch, SharedSession shared) : IDeferredTriggers
{
    public bool HasDeferredTriggers => shared.Writes.Conflict is not null
        || (shared.Writes.First is { } first && WriteSettings.Difference(first, shared.User!.Current) is not null);

    public async ValueTask PrepareTriggersAsync(CancellationToken cancel)
    {
        (OwnSettings<string>? first, string? conflict) = (shared.Writes.First, shared.Writes.Conflict);
        shared.Writes.Clear();
        SettingsSession session = new(branch.Inner, Blocks: false, cancel);
        if (await PostgreSqlSettings.Instance.CountDeferredWritesAsync(session, shared.Writes.AreAllDeferred) is null)
        {
            return;
        }

        if ((conflict ?? first!.Locals.Keys.FirstOrDefault(WriteSettings.Matters)) is { } name)
        {
            throw branch.Reject(IDeferredTriggers.Conflict(name is "" ? "a local setting" : name));
        }

        IEnumerable<string> restoring = SettingSql.InOrder(first!.Values.Keys.Where(WriteSettings.Matters))
            .Select(one => SettingSql.Set(one, first.Values[one]));
        await session.QueryAsync(string.Join("; ", SettingSql.Reset(shared.Defaults).Concat(restoring)));
    }
}
