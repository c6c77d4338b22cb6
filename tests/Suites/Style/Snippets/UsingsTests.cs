using Microsoft.CodeAnalysis;

namespace Ccr.Snippets;

/// <summary>"using Ccr;" is enough, and a program with types of the same names is left alone.</summary>
[Trait("Category", "Integration")]
public sealed class UsingsTests
{
    private const string OwnTypes = "namespace Shop { class Outbox { } class OutboxMessage { public int Own; } }";

    [Fact]
    public void Exceptions_messages_and_connections_need_no_other_namespace() => Assert.Empty(UserCode.ErrorsOf(
        UserCode.Compile(OwnTypes, """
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
        Compilation code = UserCode.Compile(OwnTypes, program);
        Assert.Empty(UserCode.ErrorsOf(code));
        Assert.Equal(3, code.SyntaxTrees.Count());
    }

    [Theory]
    [InlineData("OutboxMessage", "")]
    [InlineData("Inbox", "using Inbox = System.String;")]
    public void A_name_that_the_program_has_elsewhere_keeps_the_usual_error(string name, string other) => Assert.Equal(
        "CS0246",
        Assert.Single(UserCode.ErrorsOf(UserCode.Compile(OwnTypes, other, $"class A {{ {name}? Of; }}"))).Id);
}
