namespace Ccr.Kubernetes;

internal static class KubernetesManual
{
    /// <summary>The fenced piece of docs/KUBERNETES.md that has these words.</summary>
    public static string PieceWith(string words) =>
        ManualPage.PiecesOf("docs/KUBERNETES.md").Select(piece => string.Join('\n', piece.Lines))
            .Single(text => text.Contains(words, StringComparison.Ordinal));
}
