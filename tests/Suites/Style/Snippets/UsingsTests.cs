using System.Collections.Immutable;
using Ccr.Usings;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Text;

namespace Ccr.Snippets;

/// <summary>"using Ccr;" is enough, and a program with types of the same names is left alone.</summary>
[Trait("Category", "Integration")]
public sealed class UsingsTests
{
    private const string OwnTypes = "namespace Shop { class Outbox { } class OutboxMessage { public int Own; } }";

    [Fact]
    public void Exceptions_messages_and_connections_need_no_other_namespace() => Assert.Empty(UserCode.ErrorsOf(
        Compile(OwnTypes, """
            using Ccr;
            class Sale
            {
                async Task RunAsync(CcrRuntime ccr, IMessageSender sender)
                {
                    await using AtomicAction action = await ccr.BeginAsync();
                    XaConnection orders = await action.OpenAsync(ccr.Database("orders"));
                    try { using (CcrAmbient.Enter(action)) { await action.CommitAsync(); } }
                    catch (CcrOutcomeUnknownException) { }
                }
            }
            """)));

    [Theory]
    [InlineData("using Ccr; using Shop; class A { int Of(OutboxMessage m, Outbox o) => m.Own; }")]
    [InlineData("using Ccr; using Ccr.Client; class A { CcrException? Error; }")]
    [InlineData("using Inbox = System.String; class A { Inbox Name = \"\"; }")]
    [InlineData("using Ccr; class A { int Inbox; object Of(CcrRuntime ccr) => (Inbox, ccr.Inbox); }")]
    public void A_program_that_compiles_gets_nothing(string program)
    {
        Compilation code = Compile(OwnTypes, program);
        Assert.Empty(UserCode.ErrorsOf(code));
        Assert.Equal(3, code.SyntaxTrees.Count());
    }

    [Theory]
    [InlineData("OutboxMessage", "")]
    [InlineData("Inbox", "using Inbox = System.String;")]
    public void A_name_that_the_program_has_elsewhere_keeps_the_usual_error(string name, string other) => Assert.Equal(
        "CS0246",
        Assert.Single(UserCode.ErrorsOf(Compile(OwnTypes, other, $"class A {{ {name}? Of; }}"))).Id);

    /// <summary>The component's class joins the compilation after the generator has run, as in a build.</summary>
    [Theory]
    [InlineData("Inbox", "Pages/Inbox.razor")]
    [InlineData("OutboxMessage", "OutboxMessage.Razor")]
    public void A_Razor_component_keeps_its_name(string name, string file) => Assert.Empty(UserCode.ErrorsOf(
        Generate(UserCode.Compile($"using Pages; class A {{ int Of({name} page, Outbox o) => page.Own; }}"), file)
            .AddSyntaxTrees(CSharpSyntaxTree.ParseText($"namespace Pages; class {name} {{ public int Own; }}"))));

    [Theory]
    [InlineData("Pages/Inbox.cshtml")] // its class is Pages_Inbox
    [InlineData("Inbox/List.razor")]
    [InlineData("Inbox.json")]
    public void A_file_that_declares_no_such_class_leaves_the_alias(string file) =>
        Assert.Empty(UserCode.ErrorsOf(Generate(UserCode.Compile("class A { Inbox? Own; }"), file)));

    [Fact]
    public void The_code_of_the_manual_gets_no_alias() =>
        Assert.Equal("CS0246", Assert.Single(UserCode.ErrorsOf(UserCode.Compile("class A { Inbox? Own; }"))).Id);

    private static Compilation Compile(params string[] files) => Generate(UserCode.Compile(files));

    private static Compilation Generate(Compilation plain, params string[] additional)
    {
        CSharpGeneratorDriver.Create(new UsingsGenerator())
            .AddAdditionalTexts([.. additional.Select(path => new EmptyFile(path))])
            .RunGeneratorsAndUpdateCompilation(plain, out Compilation whole, out ImmutableArray<Diagnostic> failures);
        Assert.Empty(failures);
        return whole;
    }

    private sealed class EmptyFile(string path) : AdditionalText
    {
        public override string Path => path;

        public override SourceText GetText(CancellationToken cancellationToken = default) => SourceText.From("");
    }
}
