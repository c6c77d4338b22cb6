namespace Ccr.Resources.Files.Locks;

/// <summary>Shared or exclusive.</summary>
internal enum LockMode
{
    Shared = 1,
    Exclusive = 2,
}
