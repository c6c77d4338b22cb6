using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Ccr.Common.OperatingSystem;
using Ccr.Protocol;

namespace Ccr.Transport;

/// <summary>
/// Certificates and keys as files. Each is replaced whole, for services read them at any moment, and belongs to the
/// owner of its folder. A key file may hold several keys for a moment: the one that fits the certificate counts.
/// </summary>
internal static class TlsFiles
{
    internal const string CertificateEnding = ".crt";
    internal const string KeyEnding = ".key";

    private const string KeyLabel = "PRIVATE KEY";
    private const UnixFileMode OwnerAlone = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode All = OwnerAlone | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
    private const UnixFileMode Folder =
        All | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>The keys alone are secret: applications of other users read the rest.</summary>
    internal static void CreateFolder(string path) => Do(path, () =>
    {
        if (Platform.IsWindows)
        {
            AccessLists.MakeFolder(path, Sids.Everybody);
            return;
        }

        if (!Directory.Exists(path))
        {
            Directory.CreateDirectory(path);
            FolderOwner.Take(path);
        }

        if (File.GetUnixFileMode(path) != Folder)
        {
            File.SetUnixFileMode(path, Folder);
        }
    });

    internal static void WriteCertificate(string path, string pem) => Replace(path, pem, All, group: null);

    /// <param name="path">The file.</param>
    /// <param name="pem">One key, or several.</param>
    /// <param name="group">May read it too.</param>
    internal static void WriteKey(string path, string pem, int? group)
    {
        Replace(path, pem, OwnerAlone, group);
        if (group is { } members && !Platform.IsWindows)
        {
            SocketGroup.LetRead(path, members);
        }
    }

    /// <summary>The group that may read a key; null: none.</summary>
    internal static int? GroupOfKey(string path) =>
        Platform.IsWindows ? (AccessLists.ReadersOf(path) is { } readers ? Sids.NumberOf(readers) : null)
        : Platform.IsLinux && File.GetUnixFileMode(path).HasFlag(UnixFileMode.GroupRead) ? FileOwner.Of(path).Group
        : null;

    /// <exception cref="IOException">It cannot be done; the message is a sentence.</exception>
    internal static void Do(string path, Action act)
    {
        try
        {
            act();
        }
        catch (UnauthorizedAccessException denied)
        {
            throw new IOException($"The certificates are unchanged: {FolderOwner.Denial(path)}.", denied);
        }
    }

    /// <exception cref="IOException">It is none, or cannot be read; the message is a sentence.</exception>
    internal static X509Certificate2 ReadCertificate(string file)
    {
        try
        {
            // PEM is text, which an editor may have saved in UTF-16. DER is not text.
            byte[] content = NodeFiles.ReadBytes(file);
            return StrictText.TryDecode(content, out string? text)
                && text.Contains("-----BEGIN CERTIFICATE-----", StringComparison.Ordinal)
                ? X509Certificate2.CreateFromPem(text)
                : X509CertificateLoader.LoadCertificate(content);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new IOException($"'{file}' cannot be read as a certificate: {e.Message}", e);
        }
    }

    /// <summary>A certificate with its key.</summary>
    /// <exception cref="IOException">They cannot be used; the message is a sentence.</exception>
    internal static X509Certificate2 ReadWithKey(string pathWithoutEnding)
    {
        string certificate = pathWithoutEnding + CertificateEnding, key = pathWithoutEnding + KeyEnding;
        try
        {
            // Once more, for both may have been replaced between the two.
            return Fitting(certificate, key) ?? Fitting(certificate, key)
                ?? throw new CryptographicException($"'{key}' does not contain the matching key");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            string what = e is not UnauthorizedAccessException ? Printable.Clause(e.Message)
                : $"this user may not read '{key}', which belongs to the user who ran 'node init'. Give it to "
                + "the user of the node's services. To let a group run applications, use chgrp and chmod 640 on "
                + "application.key";
            throw new IOException($"The certificate '{certificate}' cannot be used: {what}.", e);
        }
    }

    /// <summary>The same certificate, with its key where the system's TLS can use it.</summary>
    internal static X509Certificate2 Usable(X509Certificate2 withKey) =>
        Platform.IsWindows ? StoredKeys.OfProcess.Add(InKeyStore(withKey)) : withKey;

    private static X509Certificate2? Fitting(string certificate, string key)
    {
        string certificatePem = NodeFiles.ReadText(certificate);
        ReadOnlySpan<char> keys = NodeFiles.ReadText(key);
        using X509Certificate2 bare = X509Certificate2.CreateFromPem(certificatePem);
        while (PemEncoding.TryFind(keys, out PemFields found))
        {
            if (keys[found.Label] is KeyLabel && Fits(bare, keys[found.Location]))
            {
                return Usable(X509Certificate2.CreateFromPem(certificatePem, keys[found.Location]));
            }

            keys = keys[found.Location.End..];
        }

        return null;
    }

    /// <summary>The TLS of Windows runs in another process, and cannot use a key that is in our memory alone.</summary>
    private static X509Certificate2 InKeyStore(X509Certificate2 inMemory)
    {
        byte[] both = inMemory.Export(X509ContentType.Pkcs12);
        try
        {
            return X509CertificateLoader.LoadPkcs12(both, null, X509KeyStorageFlags.UserKeySet);
        }
        catch (CryptographicException)
        {
            // An account without a profile has no store of its own.
            return X509CertificateLoader.LoadPkcs12(both, null, X509KeyStorageFlags.MachineKeySet);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(both);
            inMemory.Dispose();
        }
    }

    private static bool Fits(X509Certificate2 certificate, ReadOnlySpan<char> keyPem)
    {
        using ECDsa? theirs = certificate.GetECDsaPublicKey();
        if (theirs is null)
        {
            return true; // made elsewhere, with another kind of key: whether it fits is said where it is used
        }

        using ECDsa own = ECDsa.Create();
        own.ImportFromPem(keyPem);
        return own.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(theirs.ExportSubjectPublicKeyInfo());
    }

    private static void Replace(string path, string text, UnixFileMode mode, int? group) => Do(path, () =>
    {
        string fresh = $"{path}.{Environment.ProcessId}.new";
        FileStream file = Platform.IsWindows
            ? AccessLists.MakeFile(fresh, mode == All ? Sids.Everybody : group is { } members ? Sids.Of(members) : null)
            : new FileStream(fresh, new FileStreamOptions
            {
                Mode = FileMode.Create,
                Access = FileAccess.Write,
                UnixCreateMode = OwnerAlone,
            });
        using (StreamWriter writer = new(file))
        {
            writer.Write(text);
        }

        if (!Platform.IsWindows)
        {
            File.SetUnixFileMode(fresh, mode);
        }

        FolderOwner.Take(fresh);
        NodeFiles.Replace(fresh, path);
    });
}
