package ccr;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.lang.reflect.Proxy;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.util.Objects;
import java.util.regex.Pattern;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpRequest;
import org.springframework.http.client.ClientHttpRequestExecution;
import org.springframework.http.client.ClientHttpRequestInterceptor;
import org.springframework.http.client.ClientHttpResponse;
import org.springframework.http.client.support.HttpRequestWrapper;

/**
 * Gives the token to calls of RestTemplate and RestClient to {@link Ccr#CALLS}. It must be the last interceptor. It
 * sends those calls itself, because the application's client would take the token along to a redirect's host.
 */
public final class CcrInterceptor implements ClientHttpRequestInterceptor {
    private static final int REDIRECTS_MAX = 20;
    private static final String SIDECAR = URI.create(Ccr.CALLS).getRawAuthority();
    private static final Pattern RESTRICTED = Pattern.compile("(?i)connection|content-length|expect|host|upgrade");
    private static final HttpClient HTTP =
        HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).proxy(HttpClient.Builder.NO_PROXY).build();

    @Override
    public ClientHttpResponse intercept(HttpRequest request, byte[] body, ClientHttpRequestExecution next)
            throws IOException {
        URI uri = request.getURI();
        for (int redirects = 0; SIDECAR.equals(uri.getRawAuthority()); redirects++) {
            HttpResponse<byte[]> response = send(request, uri, body);
            String location = response.headers().firstValue("Location").orElse(null);
            if (response.statusCode() / 100 != 3 || location == null || !request.getMethod().name().equals("GET")
                    || redirects == REDIRECTS_MAX) {
                return forSpring(response);
            }
            uri = uri.resolve(location);
        }
        URI target = uri;
        return next.execute(new HttpRequestWrapper(request) {
            @Override
            public URI getURI() {
                return target;
            }
        }, body);
    }

    private static HttpResponse<byte[]> send(HttpRequest request, URI uri, byte[] body) throws IOException {
        var builder = java.net.http.HttpRequest.newBuilder(uri)
            .method(request.getMethod().name(), BodyPublishers.ofByteArray(body));
        request.getHeaders().forEach((name, values) -> {
            if (!RESTRICTED.matcher(name).matches()) {
                values.forEach(value -> builder.header(name, value));
            }
        });
        builder.setHeader(Ccr.HEADER, Objects.requireNonNullElse(Ccr.token(), "none"));
        try {
            return HTTP.send(builder.build(), HttpResponse.BodyHandlers.ofByteArray());
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        }
    }

    /** This is a proxy, because Spring 6 has changed the return type of getStatusCode. */
    private static ClientHttpResponse forSpring(HttpResponse<byte[]> response) {
        HttpHeaders headers = new HttpHeaders();
        response.headers().map().forEach((name, values) -> values.forEach(value -> headers.add(name, value)));
        InputStream body = new ByteArrayInputStream(response.body());
        return (ClientHttpResponse) Proxy.newProxyInstance(
            ClientHttpResponse.class.getClassLoader(),
            new Class<?>[] {ClientHttpResponse.class},
            (proxy, method, arguments) -> switch (method.getName()) {
                case "getStatusCode" -> Proxies.forward(
                    null, method.getReturnType().getMethod("valueOf", int.class), new Object[] {response.statusCode()});
                case "getRawStatusCode" -> response.statusCode();
                case "getStatusText" -> "";
                case "getHeaders" -> headers;
                case "getBody" -> body;
                case "close" -> null;
                case "equals" -> proxy == arguments[0];
                default -> Proxies.forward(response, method, arguments);
            });
    }
}
