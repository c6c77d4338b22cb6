using System.Data.Common;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Xa.Tests;

/// <summary>A server speaks the language that lc_messages names: what is done goes by its codes alone.</summary>
public sealed class LanguageTests
{
    [Theory]
    [InlineData("53200", "maximale Anzahl vorbereiteter Transaktionen erreicht", RefusalCode.Limit)]
    [InlineData("55000", "vorbereitete Transaktionen sind abgeschaltet", RefusalCode.Limit)]
    [InlineData("0A000", "PREPARE kann nicht ausgeführt werden", RefusalCode.Resource)]
    [InlineData("40P01", "Verklemmung entdeckt", RefusalCode.Deadlock)]
    public void A_refusal_has_its_code_and_the_servers_own_words_in_any_language(
        string state, string words, RefusalCode code)
    {
        Refusal refusal = PostgreSqlDialect.Instance.Translate(new ServersException(state, words));

        Assert.Equal(code, refusal.Code);
        Assert.Contains(words, refusal.Text, StringComparison.Ordinal);
    }

    private sealed class ServersException(string state, string words) : DbException(words)
    {
        public override string SqlState => state;
    }
}
