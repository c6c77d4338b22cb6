using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;

namespace KubernetesShop;

/// <summary>The few calls to the API server that the chores make, with the pod's service account.</summary>
internal static class KubernetesApi
{
    private const string Account = "/var/run/secrets/kubernetes.io/serviceaccount";

    private static readonly HttpClient Http = Connect();

    public static async Task<string> UidOfClaimAsync(string claim) =>
        (string)(await Http.GetFromJsonAsync<JsonNode>($"persistentvolumeclaims/{claim}"))!["metadata"]!["uid"]!;

    /// <summary>Returns the Secret's values. It creates the Secret first if there is none.</summary>
    public static async Task<Dictionary<string, string>> EnsureSecretAsync(
        string name, Dictionary<string, string> values)
    {
        await TryCreateAsync(name, values);
        return (await Http.GetFromJsonAsync<JsonNode>($"secrets/{name}"))!["data"]!.AsObject().ToDictionary(
            one => one.Key, one => Encoding.UTF8.GetString(Convert.FromBase64String((string)one.Value!)));
    }

    public static async Task ReplaceSecretAsync(string name, Dictionary<string, string> values)
    {
        if (!await TryCreateAsync(name, values))
        {
            using HttpResponseMessage response = await Http.PutAsJsonAsync($"secrets/{name}", SecretOf(name, values));
            response.EnsureSuccessStatusCode();
        }
    }

    private static async Task<bool> TryCreateAsync(string name, Dictionary<string, string> values)
    {
        using HttpResponseMessage response = await Http.PostAsJsonAsync("secrets", SecretOf(name, values));
        return response.StatusCode != HttpStatusCode.Conflict && response.EnsureSuccessStatusCode() is not null;
    }

    private static object SecretOf(string name, Dictionary<string, string> values) =>
        new { metadata = new { name }, stringData = values };

    private static HttpClient Connect()
    {
        X509ChainPolicy trust = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        trust.CustomTrustStore.ImportFromPemFile($"{Account}/ca.crt");
        string own = File.ReadAllText($"{Account}/namespace");
        return new HttpClient(new SocketsHttpHandler { SslOptions = { CertificateChainPolicy = trust } })
        {
            BaseAddress = new Uri($"https://kubernetes.default.svc/api/v1/namespaces/{own}/"),
            DefaultRequestHeaders = { Authorization = new("Bearer", File.ReadAllText($"{Account}/token")) },
        };
    }
}
