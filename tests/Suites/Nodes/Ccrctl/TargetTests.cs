using System.CommandLine;
using System.Text.RegularExpressions;
using Ccr.Ccrctl.Commands;

namespace Ccr.Ccrctl.Tests;

/// <summary>Where each command goes if CCR_STORE is set, and the machine also has a node.</summary>
public sealed partial class TargetTests
{
    private const string Store = "Host=/none;Username=me;Password=hunter2";
    private readonly Dictionary<string, string?> _variables = new() { ["CCR_STORE"] = Store };

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("drain", true)]
    [InlineData("trace 3.1", true)]
    [InlineData("recover", false)]
    [InlineData("recover 3.1", false)]
    [InlineData("resolve 3.1 --commit --yes --i-know", false)]
    [InlineData("forget 3.1 --yes --i-know", false)]
    [InlineData("databases list", true)]
    [InlineData("peer retire osaka", true)]
    [InlineData("show 3.1", false)]
    [InlineData("show 3.1 --store env:CCR_STORE", false)]
    [InlineData("recover --slot shop-r1", false)]
    [InlineData("status", false)]
    [InlineData("check", false)]
    [InlineData("check --all", true)]
    public async Task A_command_goes_to_the_store_if_it_can_and_warns_otherwise(string line, bool goesToNode)
    {
        await using FakeManager manager = RefusingManager();
        _variables["CCR_DATA"] = manager.Folder;

        string error = await ErrorOfProcessAsync(line);

        Assert.Equal(goesToNode, !manager.Asked.IsEmpty);
        Assert.Equal(goesToNode ? 1 : 0, Regex.Count(error, "not to the store in CCR_STORE"));
        Assert.DoesNotContain("hunter2", error, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_command_for_the_files_of_a_node_warns_too()
    {
        await using FakeManager manager = RefusingManager();
        _variables["CCR_DATA"] = manager.Folder;

        Assert.Contains($"goes to the node in {manager.Folder}", await ErrorOfProcessAsync("node certificates"));
    }

    [Fact]
    public async Task A_node_that_the_command_line_names_gets_no_warning()
    {
        await using FakeManager manager = RefusingManager();

        Assert.Equal((ExitCodes.Refused, "ccrctl: No."), await RunAsync("drain", "--data", manager.Folder));
    }

    [Theory]
    [InlineData("drain")]
    [InlineData("trace", "3.1")]
    [InlineData("locate", "osaka.files")]
    [InlineData("databases", "list")]
    public async Task A_command_that_cannot_use_a_store_says_so(params string[] words)
    {
        (int code, string error) = await RunAsync([.. words, "--store", Store]);

        Assert.Equal(ExitCodes.Usage, code);
        Assert.Contains("cannot use --store", error, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_check_of_all_nodes_is_not_answered_from_a_store()
    {
        using StringWriter output = new();
        Terminal terminal = new(output, TextWriter.Null, TextReader.Null, interactive: false);

        Assert.Equal(3, await CommandLine.RunAsync(["check", "--all", "--store", Store], terminal, default));
        Assert.Contains("--all asks nodes", output.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("env:CCR_STORE", ExitCodes.Unreachable, "The store")]
    [InlineData("env:OTHER", ExitCodes.Usage, "OTHER is not set")]
    [InlineData("env:Password=hunter2", ExitCodes.Usage, "The store")]
    public async Task The_store_can_be_named_by_its_variable(string value, int expected, string text)
    {
        (int code, string error) = await RunAsync("recover", "--store", value);

        Assert.Equal(expected, code);
        Assert.Contains(text, error, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", error, StringComparison.Ordinal);
    }

    [Fact]
    public void The_manual_has_the_table_of_the_code()
    {
        string page = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "ccrctl.md"));
        string[] rows = [.. page.Split("## The target of a command")[1].Split('\n').Where(IsRow).Take(2)];
        TargetRule[] rules = [TargetRule.Store, TargetRule.None];
        RootCommand root = CommandLine.Create(new Terminal(TextWriter.Null, TextWriter.Null, TextReader.Null, false));

        Assert.All(Leaves(root), command =>
        {
            int row = Array.FindIndex(rows, one => one.Contains($"`{Targets.NameOf(command).Split(' ')[0]}`"));
            Assert.Equal(row < 0 ? TargetRule.Node : rules[row], Targets.RuleOf(command));
        });

        static bool IsRow(string line) => line.StartsWith("| `", StringComparison.Ordinal);
    }

    [Fact]
    public void No_advice_puts_a_connection_string_on_a_command_line()
    {
        IEnumerable<string> files = Directory
            .EnumerateFiles(Path.Combine(ManualPage.Root, "src"), "*.cs", SearchOption.AllDirectories)
            .Concat(ManualPage.All);

        Assert.DoesNotContain(files, file => ExposedString().IsMatch(ManualPage.Read(file)));
    }

    [GeneratedRegex("""CONNECTION-STRING|--(store|connection) (\\?"\$|'[^' ]*(Password=|:[^/ ]*@))""")]
    private static partial Regex ExposedString();

    private static IEnumerable<Command> Leaves(Command command) =>
        command.Subcommands.Count == 0 ? [command] : command.Subcommands.SelectMany(Leaves);

    private static FakeManager RefusingManager() => new(request =>
        new RequestRefused(((IReferenceMessage)request).Reference, new Refusal(RefusalCode.WrongState, "No.")));

    private async Task<(int Code, string Error)> RunAsync(params string[] args)
    {
        using StringWriter error = new();
        Terminal terminal = new(TextWriter.Null, error, TextReader.Null, interactive: false)
        {
            Variable = _variables.GetValueOrDefault,
        };
        return (await CommandLine.RunAsync(args, terminal, default), error.ToString().Trim());
    }

    private async Task<string> ErrorOfProcessAsync(string line)
    {
        string program = Path.Combine(AppContext.BaseDirectory, "ccrctl.dll");
        TestCommand command = new(["dotnet", program, .. line.Split(' ')]) { Environment = _variables };
        return (await command.RunAsync(expected: null)).Error;
    }
}
