namespace Ccr.Kubernetes;

internal static class KubernetesManual
{
    private static readonly string[] Pages = ["docs/operations/kubernetes.md", "deploy/kubernetes/README.md"];

    /// <summary>The fenced piece of the pages on Kubernetes that has these words.</summary>
    public static string PieceWith(string words) =>
        Pages.SelectMany(ManualPage.PiecesOf).Select(piece => string.Join('\n', piece.Lines))
            .Single(text => text.Contains(words, StringComparison.Ordinal));
}
