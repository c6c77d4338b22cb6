namespace Ccr.Released.Tests;

/// <summary>Where the files of a <see cref="StoredServer"/> are, and how it is started.</summary>
internal sealed record ServerArchive(string Release, string Engine)
{
    /// <summary>Release 0.4.0.</summary>
    internal const string Fifth = "3ea278a1";

    /// <summary>Release 0.5.0.</summary>
    internal const string Sixth = "824f871f";

    /// <summary>Release 0.6.0.</summary>
    internal const string Seventh = "44657c39";

    /// <summary>Release 0.7.0.</summary>
    internal const string Eighth = "045b0823";

    internal string Name { get; init; } = Engine;

    /// <summary>The data directory in the archive.</summary>
    internal string Data { get; init; } = "server";

    /// <summary>A database that the server has.</summary>
    internal string Database { get; init; } = "orders";

    internal string Host { get; init; } = "127.0.0.2";

    /// <summary>The server's own port. It is a part of the stored identities.</summary>
    internal int Port { get; init; } = Engine switch
    {
        StoredServer.PostgreSql => 26501,
        StoredServer.MariaDb => 26502,
        _ => 26503,
    };

    internal string[] Settings { get; init; } = [];

    /// <summary>A server of release 0.4.0. Each had declared the volume "stored".</summary>
    internal static ServerArchive OnVolume(string engine, string volume = "stored") => new(Fifth, engine)
    {
        Settings = [(engine == StoredServer.PostgreSql ? "--ccr.volume=" : "--report-user=ccr-volume:") + volume],
    };
}
