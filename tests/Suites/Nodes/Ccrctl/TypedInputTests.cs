using System.Data.Common;
using System.Text;
using Ccr.Ccrctl.Commands;
using Ccr.Client;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Tests;

/// <summary>Options, files and standard input as people type and save them.</summary>
public sealed class TypedInputTests : IDisposable
{
    private static readonly byte[] Frame = BytesOf(new TransOpen(7, ["tokyo.files"], 0));
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccrctl-");
    private readonly Shell _shell = new();

    private string Input => Path.Combine(_folder.FullName, "input");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("0,5s", 500)]
    [InlineData("1,5s", 1_500)]
    [InlineData("0,250s", 250)]
    [InlineData("2,25 min", 135_000)]
    [InlineData("1.1s", 1_100)]
    [InlineData("0.1ms", 1)] // 0 would mean "never"
    [InlineData("60,000ms", 60_000)]
    [InlineData("1e3ms", 1_000)]
    [InlineData("1H", 3_600_000)]
    public void A_time_means_what_was_typed(string typed, int milliseconds) =>
        Assert.Equal(milliseconds, ArtemisOptions.MillisecondsOf(typed));

    [Theory]
    [InlineData("1,5GiB", 3L << 29)]
    [InlineData("256MB", 256L << 20)]
    [InlineData("1,024MiB", 1L << 30)]
    public void A_size_means_what_was_typed(string typed, long bytes) =>
        Assert.Equal(bytes, ArtemisOptions.OctetsOf(typed));

    [Theory]
    [InlineData("500")]
    [InlineData("0s")]
    [InlineData("5m")]
    [InlineData("1,2,3s")]
    [InlineData("1,5.5s")]
    public void Another_form_is_rejected_with_the_right_one(string typed) => Assert.Contains(
        "such as 500ms", Assert.Throws<CommandFailedException>(() => ArtemisOptions.MillisecondsOf(typed)).Message);

    [Fact]
    public async Task A_count_with_a_separator_is_rejected_with_the_right_form()
    {
        Assert.Equal(ExitCodes.Usage, await _shell.RunAsync("list", "--limit", "1,000"));
        Assert.Contains("without separators", _shell.Error.ToString());
    }

    [Theory]
    [Needs("Linux")]
    [InlineData("--every", "1,500s", "write 1500s or 1.500s")]
    [InlineData("--every", "1000h", "the limit")]
    [InlineData("--keep", "0", "--keep is 0")]
    [InlineData("--host", "tokyo.example.com:7400", "write tokyo.example.com.")]
    public async Task An_option_that_is_not_taken_as_typed_gets_a_warning(string option, string typed, string warning)
    {
        // The wrong door is read last, and ends the command before any program starts.
        await _shell.RunAsync(
            "artemis", "run", "--dir", _folder.FullName, "--group", "g", option, typed, "--door", "none", "--", "true");
        Assert.Contains(warning, _shell.Error.ToString());
    }

    [Theory]
    [InlineData("4DFC6C", "is not valid UTF-8")]
    [InlineData("EFBBBF4DFC6C", "is not valid UTF-8")]
    [InlineData("FFFE00D84100", "is not valid UTF-16")]
    [InlineData("7B007D00", "contains a NUL")]
    public async Task Input_that_is_not_text_is_refused_with_its_name(string hex, string cause)
    {
        await File.WriteAllBytesAsync(Input, Convert.FromHexString(hex));
        string[][] commands =
        [
            ["run", "@" + Input], ["encode", "--file", Input], ["cluster", "--config", Input],
        ];
        foreach (string[] command in commands)
        {
            Shell shell = new();
            Assert.Equal(ExitCodes.Usage, await shell.RunAsync(command));
            Assert.Contains($"'{Input}' {cause}", shell.Error.ToString());
        }
    }

    [Fact]
    public async Task A_file_of_arguments_may_have_a_mark_comments_and_other_files()
    {
        await File.WriteAllTextAsync(Input, $"# one frame\r\n\r\n decode \"@{Input}2\"\r\n", Encoding.Unicode);
        await File.WriteAllTextAsync(Input + "2", Convert.ToHexString(Frame));
        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("@" + Input));
        Assert.Contains("tokyo.files", _shell.Output.ToString());
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    public async Task Hexadecimal_is_read_in_the_encoding_that_it_was_saved_in(string name)
    {
        string text = "\uFEFF" + Convert.ToHexString(Frame) + "\r\n";
        await File.WriteAllBytesAsync(Input, Encoding.GetEncoding(name).GetBytes(text));
        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("decode", "--file", Input));
        Assert.Contains("tokyo.files", _shell.Output.ToString());
    }

    [Fact]
    public async Task A_byte_order_mark_on_standard_input_is_skipped()
    {
        string hex = Convert.ToHexStringLower(Frame);
        Assert.Equal(ExitCodes.Done, await _shell.AnswerAsync("\uFEFF" + hex, "decode", "--json"));
        Shell back = new();
        Assert.Equal(ExitCodes.Done, await back.AnswerAsync("\uFEFF" + _shell.Output, "encode"));
        Assert.Equal(hex, back.Output.ToString().Trim());
    }

    [Fact]
    public async Task A_file_with_a_digit_missing_is_not_taken_for_bytes()
    {
        await File.WriteAllTextAsync(Input, Convert.ToHexString(Frame)[..^1]);
        Assert.Equal(ExitCodes.Refused, await _shell.RunAsync("decode", "--file", Input));
        Assert.Contains("odd number", _shell.Error.ToString());
    }

    [Fact]
    public async Task The_records_of_a_young_log_are_found()
    {
        byte[] record = BytesOf(new LogRecord(new LogIdentity(77), 1, new OnePhaseServer("a")));
        byte[] segment = new byte[512];
        BitConverter.GetBytes(record.Length).CopyTo(segment, 64);
        record.CopyTo(segment, 68);
        await File.WriteAllBytesAsync(Input, segment);
        Assert.Equal(ExitCodes.Done, await _shell.RunAsync("decode", "--file", Input));
        Assert.Contains("bytes at 68", _shell.Output.ToString());
    }

    [Theory]
    [InlineData("256 MiB", "encode", "--file")]
    [InlineData("16 MiB", "node", "trust")]
    public async Task A_file_that_is_too_large_is_rejected_with_the_limit(string limit, params string[] command)
    {
        using (FileStream sparse = File.Create(Input))
        {
            sparse.SetLength(257 << 20);
        }

        Assert.NotEqual(ExitCodes.Done, await _shell.RunAsync(["--data", _folder.FullName, .. command, Input]));
        Assert.Contains($"more than {limit}, which is the limit", _shell.Error.ToString());
    }

    [Fact]
    public async Task Standard_input_that_is_too_large_is_rejected_with_the_limit()
    {
        await using FakeManager manager = new(_ => null);
        Assert.Equal(ExitCodes.Usage, await _shell.AnswerAsync(
            new string('x', 100_000), "--data", manager.Folder, "databases", "add", "a", "--connection", "-"));
        Assert.Contains("more than 64 KiB, which is the limit", _shell.Error.ToString());
        Assert.Empty(manager.Asked);
    }

    [Theory]
    [InlineData("postgres://shop:p%40ss;w@db:5433/orders", "postgresql")]
    [InlineData("mariadb://shop:p%40ss;w@db:5433/orders", "mysql")]
    public async Task A_database_URL_reaches_a_node_of_any_version_as_a_connection_string(string url, string kind)
    {
        await using FakeManager manager = new(m => new Accomplished(((RegisterDatabase)m).Reference, ""));
        Assert.Equal(ExitCodes.Done, await _shell.RunAsync(
            "--data", manager.Folder, "databases", "add", "a", "--connection", url));
        RegisterDatabase sent = Assert.IsType<RegisterDatabase>(Assert.Single(manager.Asked));
        DbConnectionStringBuilder settings = new() { ConnectionString = sent.Connection };
        Assert.Equal(kind, sent.Kind);
        Assert.Equal(
            ["db", "5433", "shop", "p@ss;w", "orders"],
            new[] { "Host", "Port", "Username", "Password", "Database" }.Select(key => (string)settings[key]));
    }

    [Theory]
    [InlineData("databases", "add", "NAME", "--connection", "Host=db")]
    [InlineData("databases", "remove", "NAME", "--gone")]
    [InlineData("resolve-orphan", "orders", "NAME", "--commit")]
    [InlineData("show", "NAME")]
    [InlineData("status", "NAME")]
    public async Task A_name_neither_controls_the_terminal_nor_begins_a_line(params string[] command)
    {
        await using FakeManager manager = new(m => new Accomplished(((IReferenceMessage)m).Reference, ""));
        await _shell.RunAsync(["--data", manager.Folder, .. command.Select(one => one.Replace("NAME", "\e[31mx\ny"))]);
        string printed = $"{_shell.Output}{_shell.Error}";
        Assert.Contains(@"\u001B[31mx\u000Ay", printed);
        Assert.DoesNotContain('\e', printed);
    }

    [Fact]
    public async Task A_scan_keeps_a_line_for_each_database()
    {
        await using FakeManager manager = new(m => new Accomplished(((IReferenceMessage)m).Reference, "\e[2Ja\nb"));
        await _shell.RunAsync("--data", manager.Folder, "databases", "scan");
        Assert.Equal("\\u001B[2Ja\nb", _shell.Output.ToString().Trim());
    }

    [Fact]
    public async Task An_applications_certificate_does_not_replace_that_of_its_node()
    {
        NodeLayout tokyo = new(Path.Combine(_folder.FullName, "tokyo")), osaka = new(Input);
        await _shell.RunAsync("--data", osaka.Root, "node", "init", "osaka");
        await _shell.RunAsync("--data", tokyo.Root, "node", "trust", osaka.Tls.NodeCertificate);
        string trusted = Assert.Single(tokyo.Tls.TrustedNodes()).Thumbprint;

        Assert.Equal(ExitCodes.Refused, await _shell.RunAsync(
            "--data", tokyo.Root, "node", "trust", Path.Combine(osaka.Tls.Root, "application.crt")));
        Assert.Contains("node.crt", _shell.Error.ToString());
        Assert.Equal(trusted, Assert.Single(tokyo.Tls.TrustedNodes()).Thumbprint);
    }

    private static byte[] BytesOf(IBerMessage message)
    {
        BerWriter writer = new();
        message.Write(writer);
        return writer.Written.ToArray();
    }
}
