namespace Ccr.Artemis.Tests.Support;

/// <summary>What a checkpoint holds of a file.</summary>
internal static class StoredFile
{
    internal static byte[] ContentOf(GroupStore store, long number, string path)
    {
        FileImage file = store.Segments.ImageOf(number).Files.Values.Single(one => one.Version.Path == path);
        byte[] content = new byte[FileVersion.EndOf(file.Version.Size)];
        foreach (PageEntry block in file.Blocks.InOrder().ToArray().Where(block => !block.Place.IsZero))
        {
            Assert.True(store.Segments.TryRead(
                block.Place, content.AsSpan((int)block.Address, JacketProtocol.PageBytes)));
        }

        return content[..(int)file.Version.Size];
    }
}
