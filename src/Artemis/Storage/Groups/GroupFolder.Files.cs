namespace Ccr.Artemis;

/// <content>What the group knows of the program's changes outside its checkpoints.</content>
public sealed partial class GroupFolder
{
    internal string OutsideFile => In("outside-files");

    /// <summary>The jacket's records of sockets and pipes that lead out of the group (before/outside.h).</summary>
    internal string Connections => In("connections");

    /// <summary>The jacket's records of one kind.</summary>
    internal IEnumerable<(string Link, string Name)> Records(string prefix) =>
        from record in Directory.Exists(Connections) ? NamedFiles.Inside(Connections) : []
        where record.StartsWith(prefix, StringComparison.Ordinal)
        let link = Path.Combine(Connections, record)
        let name = NamedFiles.LinkTarget(link)
        where name is not null
        select (link, name);

    /// <summary>Deletes the records of a run that has ended. The files that it wrote remain the program's.</summary>
    /// <param name="keepsInputs">True if the next run's launcher may have recorded its input already.</param>
    internal void ForgetRun(bool keepsInputs = false)
    {
        FinalOutsideList()?.Save(this);
        UndoLog.Clear();
        foreach (string record in Directory.Exists(Connections) ? NamedFiles.Inside(Connections) : [])
        {
            if (!keepsInputs || !record.StartsWith("carried-", StringComparison.Ordinal))
            {
                NamedFiles.Remove(Path.Combine(Connections, record));
            }
        }
    }

    /// <summary>Deletes a former primary's directory, except for the list of files that it has left behind.</summary>
    internal void RemoveOutdated()
    {
        OutsideList? list = FinalOutsideList();
        Remove();
        if (list is { Paths.Count: > 0 })
        {
            NamedFiles.MakeFolders(Root);
            list.Save(this);
        }
    }

    private OutsideList? FinalOutsideList()
    {
        OutsideList? list = OutsideList.Of(this) ?? (UndoLog.IsComplete ? new OutsideList() : null);
        if (list is not null)
        {
            list.AddChanges(this, new UncoveredPaths(this, GroupSettings.Read(this) ?? new GroupSettings()), 0);
            (list.History, list.IsComplete) = (Guid.NewGuid(), false);
        }

        return list;
    }
}
