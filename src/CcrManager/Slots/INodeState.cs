namespace Ccr.CcrManager;

/// <summary>Small named values that belong to a node, and go with its log to the next owner.</summary>
internal interface INodeState
{
    /// <summary>Null when it was never written.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    byte[]? Read(string name);

    /// <summary>Replaces the value as a whole. It is durable when this returns.</summary>
    /// <exception cref="IOException">It may not be.</exception>
    void Write(string name, ReadOnlySpan<byte> value);

    /// <summary>Where the value is, for messages.</summary>
    string PlaceOf(string name);
}

/// <summary>Each value is a file in the node's directory.</summary>
internal sealed class DirectoryState(string directory) : INodeState
{
    public byte[]? Read(string name) => File.Exists(PlaceOf(name)) ? File.ReadAllBytes(PlaceOf(name)) : null;

    public void Write(string name, ReadOnlySpan<byte> value) => DurableFile.Replace(PlaceOf(name), value);

    public string PlaceOf(string name) => Path.Combine(directory, name);
}
