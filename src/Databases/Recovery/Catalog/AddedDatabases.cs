using System.Collections.Concurrent;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// The databases that a program registers while it runs, beside those of its setup. The store holds no connection
/// strings, so they are remembered in a local file where one can be written. Without that file, a replica can recover
/// a slot with such a database once it has registered the database itself.
/// </summary>
/// <param name="file">The path of the local file, or null if there is no such file.</param>
/// <param name="tenants">
/// The databases that a tenant callback finds. They need no file, and are listed only while they are in use.
/// </param>
internal sealed class AddedDatabases(string? file, TenantDirectory? tenants = null)
{
    private readonly ConcurrentDictionary<string, DatabaseDefinition> _all = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    public IEnumerable<DatabaseDefinition> All =>
        _all.Select(one => one.Value).Concat(tenants?.InUse ?? []).DistinctBy(one => one.Name);

    public void Add(DatabaseDefinition database)
    {
        if (tenants?.Has(database.Name) == true)
        {
            Remove(database.Name);
        }
        else if (_all.GetValueOrDefault(database.Name) != database)
        {
            _all[database.Name] = database;
            UseFile(creates: true, remembered => remembered.Put(database));
        }
    }

    public void Remove(string name) => _all.TryRemove(name, out _);

    /// <summary>
    /// Finds these databases with the tenant callbacks, and then in the file that an earlier run wrote. The call
    /// blocks.
    /// </summary>
    public void Recall(string[] names)
    {
        if (tenants is not null)
        {
            Blocking.Run(tenants.RecallAsync(names));
            names = Array.FindAll(names, name => !tenants.Has(name));
        }

        if (names.Any(name => !_all.ContainsKey(name)))
        {
            UseFile(creates: false, remembered => remembered.All.Where(one => names.Contains(one.Name)).ToList()
                .ForEach(one => _all.TryAdd(one.Name, one)));
        }
    }

    private void UseFile(bool creates, Action<DatabaseRegistry> use)
    {
        if (file is null)
        {
            return;
        }

        lock (_lock)
        {
            try
            {
                if (creates)
                {
                    new Client.NodeLayout(Path.GetDirectoryName(file)!).CreateRoot();
                }

                use(DatabaseRegistry.Open(file));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A slot that needs the database is reported until the program registers it again.
            }
        }
    }
}
