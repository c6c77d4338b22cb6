// Ccr for Spring. Copy this file into a package that is scanned for components, and change the next line to it.
// From Spring 6 on, replace javax.servlet by jakarta.servlet.
package app;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.springframework.transaction.support.TransactionSynchronization.STATUS_COMMITTED;
import static org.springframework.transaction.support.TransactionSynchronization.STATUS_ROLLED_BACK;

import java.io.*;
import java.net.*;
import java.net.http.*;
import java.nio.channels.*;
import java.sql.*;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.function.IntConsumer;
import java.util.regex.*;
import javax.servlet.*;
import javax.servlet.http.*;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.apache.commons.logging.*;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpRequest;
import org.springframework.http.HttpStatus;
import org.springframework.http.client.*;
import org.springframework.http.client.support.HttpRequestWrapper;
import org.springframework.stereotype.Component;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.*;
import org.springframework.web.client.RestTemplate;
import org.springframework.web.filter.GenericFilterBean;

@Component
public final class Ccr implements BeanPostProcessor {
    private static final String HEADER = "ccr-transaction";
    private static final URI CALLS = URI.create(System.getenv().getOrDefault("CCR_CALLS", "http://127.0.0.1:3500"));
    private static final String FAILED = """
        {"state":"failed","error":"No connection to the sidecar. The transaction did not commit."}""";
    private static final String UNKNOWN = """
        {"state":"unknown","error":"No answer from the sidecar. The transaction may have committed."}""";
    private static final HttpClient HTTP = HttpClient.newBuilder()
        .version(HttpClient.Version.HTTP_1_1).proxy(HttpClient.Builder.NO_PROXY).build();
    private static final ThreadLocal<Scope> SCOPE = new ThreadLocal<>();
    private static final Log LOG = LogFactory.getLog(Ccr.class);

    /** The state is "failed", or "unknown" if the transaction may have committed. The cause is what the work threw. */
    @SuppressWarnings("serial")
    public static final class TransactionError extends RuntimeException {
        public final String state, code, id;

        TransactionError(String outcome, Exception cause) {
            super(field(outcome, "error"), cause);
            state = field(outcome, "state");
            code = field(outcome, "code");
            id = field(outcome, "id");
        }
    }

    /** The current transaction's token, or null. */
    public static String token() {
        return SCOPE.get() == null ? null : SCOPE.get().token;
    }

    /** Runs the work in a transaction, again after a conflict. Inside a transaction, it is a part of that one. */
    public static <T> T run(Callable<T> work) throws Exception {
        return run(Map.of(), work);
    }

    public static <T> T run(Map<String, ?> options, Callable<T> work) throws Exception {
        if (token() != null) return work.call();
        if (TransactionSynchronizationManager.isActualTransactionActive()) {
            throw new IllegalStateException("Ccr.run cannot begin inside a transaction of Spring.");
        }
        try (Sidecar sidecar = new Sidecar(options)) {
            T result = null;
            Exception cause = null;
            String reply = sidecar.read(FAILED);
            while (field(reply, "state").equals("open")) {
                Scope scope = new Scope(field(reply, "token"), field(reply, "id"), false);
                cause = null;
                SCOPE.set(scope);
                try {
                    result = work.call();
                } catch (Exception error) {
                    cause = error;
                } finally {
                    SCOPE.remove();
                }
                boolean mayCommit = sidecar.say(cause == null ? "commit" : "rollback") && cause == null;
                reply = sidecar.read(mayCommit ? UNKNOWN : FAILED);
                scope.settle(field(reply, "state"));
            }
            if (!field(reply, "state").equals("committed")) throw new TransactionError(reply, cause);
            return result;
        }
    }

    @Component("ccrMiddleware")
    @Order(Ordered.HIGHEST_PRECEDENCE)
    public static final class Middleware extends GenericFilterBean {
        @Override
        public void doFilter(ServletRequest in, ServletResponse out, FilterChain chain)
                throws IOException, ServletException {
            HttpServletRequest request = (HttpServletRequest) in;
            HttpServletResponse response = (HttpServletResponse) out;
            String token = request.getHeader(HEADER);
            if (token == null || token() != null) {
                chain.doFilter(request, response);
            } else if (!token.matches("[\\w-]+")) {
                response.sendError(400, "The header " + HEADER + " is not a token.");
            } else {
                response.setHeader(HEADER, "joined");
                SCOPE.set(new Scope(token, request.getHeader(HEADER + "-id"), true));
                try {
                    chain.doFilter(new HttpServletRequestWrapper(request) {
                        @Override
                        public boolean isAsyncSupported() {
                            return false; // Another thread would work outside the transaction.
                        }
                    }, response);
                } finally {
                    SCOPE.remove();
                }
            }
        }
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        return bean;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof RestTemplate client) client.getInterceptors().add(Ccr::call);
        return bean instanceof DataSource ? proxy(bean, Ccr::connect)
            : bean instanceof PlatformTransactionManager ? proxy(bean, Ccr::begin)
            : bean;
    }

    /** An interceptor for RestTemplate and RestClient. Their own clients would send the token to a redirect's host. */
    public static ClientHttpResponse call(HttpRequest request, byte[] body, ClientHttpRequestExecution next)
            throws IOException {
        URI uri = request.getURI();
        for (int redirects = 0; CALLS.getRawAuthority().equals(uri.getRawAuthority()); redirects++) {
            var builder = java.net.http.HttpRequest.newBuilder(uri)
                .method(request.getMethod().name(), java.net.http.HttpRequest.BodyPublishers.ofByteArray(body));
            request.getHeaders().forEach((name, values) -> {
                if (!name.matches("(?i)connection|content-length|expect|host|upgrade")) {
                    values.forEach(value -> builder.header(name, value));
                }
            });
            builder.setHeader(HEADER, Objects.requireNonNullElse(token(), "none"));
            Response response = Response.to(builder.build());
            URI location = response.getStatusCode().is3xxRedirection() ? response.getHeaders().getLocation() : null;
            if (location == null || !request.getMethod().matches("GET") || redirects == 20) return response;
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

    private static Object connect(MethodInvocation call) throws Throwable {
        Object result = call.proceed();
        if (!call.getMethod().getName().equals("getConnection")) return result;
        Joiner joiner = new Joiner((Connection) result);
        try {
            joiner.joinIdle(token());
        } catch (SQLException error) {
            joiner.close();
            throw error;
        }
        return proxy(result, joiner);
    }

    private static Object begin(MethodInvocation call) throws Throwable {
        Object result = call.proceed();
        if (token() != null && result instanceof DefaultTransactionStatus status && status.isNewSynchronization()) {
            TransactionSynchronizationManager.registerSynchronization(new Holder(SCOPE.get(), new ArrayList<>()));
        }
        return result;
    }

    private static Object proxy(Object target, MethodInterceptor interceptor) {
        ProxyFactory factory = new ProxyFactory(target);
        factory.addAdvice(interceptor);
        return factory.getProxy(Ccr.class.getClassLoader());
    }

    /** A text field of the sidecar's line, with its escapes decoded. */
    private static String field(String line, String name) {
        Matcher value = Pattern.compile("\"" + name + "\":\"((?:[^\"\\\\]++|\\\\.)*+)").matcher(line);
        return !value.find() ? null : Pattern.compile("\\\\(?:u(....)|.)").matcher(value.group(1))
            .replaceAll(escape -> Matcher.quoteReplacement(escape.group(1) == null
                ? escape.group().translateEscapes() : Character.toString(Integer.parseInt(escape.group(1), 16))));
    }

    /** Before each use, a connection moves into the thread's transaction, or out of its last one. */
    private static final class Joiner implements MethodInterceptor {
        private static final Pattern USE = Pattern.compile("execute.*|create.*|prepare.*|getMetaData|set.*|unwrap");
        private final Connection connection;
        private String joined;

        Joiner(Connection connection) {
            this.connection = connection;
        }

        @Override
        public Object invoke(MethodInvocation call) throws Throwable {
            String name = call.getMethod().getName();
            if (name.equals("close") && call.getThis() == connection) return close();
            if (!Objects.equals(joined, token()) && USE.matcher(name).matches()) join(token());
            Object result = call.proceed();
            return result instanceof Statement ? proxy(result, this) : result;
        }

        void join(String token) throws SQLException {
            joined = "?"; // After an error, the next use tries again.
            try (Statement statement = connection.createStatement()) {
                statement.execute("SET ccr_transaction = '" + Objects.requireNonNullElse(token, "") + "'");
            }
            joined = token;
        }

        /** At the checkout and the return. Without autocommit, the driver would send BEGIN first. */
        void joinIdle(String token) throws SQLException {
            if (Objects.equals(joined, token)) return;
            boolean autoCommit = connection.getAutoCommit();
            if (!autoCommit) connection.rollback();
            connection.setAutoCommit(true);
            join(token);
            connection.setAutoCommit(autoCommit);
        }

        Object close() throws SQLException {
            try {
                joinIdle(null);
            } catch (SQLException error) {
                connection.abort(Runnable::run);
            }
            connection.close();
            return null;
        }
    }

    /** Takes the hooks out of a transaction of Spring. Those that release its connection or session must stay. */
    private record Holder(Scope scope, List<TransactionSynchronization> hooks) implements TransactionSynchronization {
        private static final Pattern STAYS = Pattern.compile("org\\.(springframework\\.(jdbc|orm)|mybatis)\\..*");

        public void beforeCompletion() {
            List<TransactionSynchronization> all = TransactionSynchronizationManager.getSynchronizations();
            TransactionSynchronizationManager.clearSynchronization();
            TransactionSynchronizationManager.initSynchronization();
            for (TransactionSynchronization one : all) {
                if (one == this || STAYS.matcher(one.getClass().getName()).matches()) {
                    TransactionSynchronizationManager.registerSynchronization(one);
                } else {
                    hooks.add(one);
                }
            }
        }

        public void afterCommit() {
            hooks.forEach(hook -> scope.hold(status -> {
                if (status == STATUS_COMMITTED) hook.afterCommit();
            }));
            hooks.forEach(hook -> scope.hold(hook::afterCompletion));
        }

        public void afterCompletion(int status) {
            if (status != STATUS_COMMITTED) TransactionSynchronizationUtils.invokeAfterCompletion(hooks, status);
        }

        // Spring 4 has no defaults for these.
        public void suspend() {}
        public void resume() {}
        public void flush() {}
        public void beforeCommit(boolean readOnly) {}
    }

    /** One attempt of a caller, or one request to a service. */
    private record Scope(String token, String id, boolean isRequest, List<IntConsumer> hooks) {
        Scope(String token, String id, boolean isRequest) {
            this(token, id, isRequest, Collections.synchronizedList(new ArrayList<>()));
        }

        void hold(IntConsumer hook) {
            if (isRequest && hooks.isEmpty()) {
                Sidecar sidecar = new Sidecar(Map.of("watch", token));
                String reply = sidecar.read(FAILED);
                if (!field(reply, "state").equals("watching")) {
                    sidecar.close();
                    throw new TransactionError(reply, null);
                }
                hooks.add(hook);
                new Thread(() -> {
                    try (sidecar) {
                        settle(field(sidecar.read(UNKNOWN), "state"));
                    }
                }, "ccr-hooks").start();
            } else {
                hooks.add(hook);
            }
        }

        void settle(String state) {
            if (state.equals("unknown")) {
                LOG.error("The outcome of transaction " + id + " is unknown. Its hooks do not run.");
                return;
            }
            for (IntConsumer hook : List.copyOf(hooks)) {
                try {
                    hook.accept(state.equals("committed") ? STATUS_COMMITTED : STATUS_ROLLED_BACK);
                } catch (RuntimeException error) {
                    LOG.error("A hook of transaction " + id + " has failed.", error);
                }
            }
        }
    }

    private static final class Sidecar implements AutoCloseable {
        private SocketChannel socket;
        private BufferedReader lines = new BufferedReader(Reader.nullReader());

        Sidecar(Map<String, ?> first) {
            StringBuilder line = new StringBuilder("{\"version\":1");
            first.forEach((name, value) -> line.append(",\"%s\":\"%s\"".formatted(name, value)));
            try {
                socket = SocketChannel.open(
                    UnixDomainSocketAddress.of(System.getenv().getOrDefault("CCR_SOCKET", "ccr.sock")));
                lines = new BufferedReader(Channels.newReader(socket, UTF_8));
                say(line + "}");
            } catch (IOException error) {
                LOG.warn("No connection to the sidecar.", error);
            }
        }

        boolean say(String line) {
            try {
                return socket.write(UTF_8.encode(line + "\n")) > 0;
            } catch (IOException error) {
                return false;
            }
        }

        String read(String ifLost) {
            try {
                String line = lines.readLine();
                return line != null && line.endsWith("}") && field(line, "state") != null ? line : ifLost;
            } catch (IOException error) {
                return ifLost;
            }
        }

        @Override
        public void close() {
            try {
                lines.close();
            } catch (IOException error) {
                LOG.debug("The control socket did not close.", error);
            }
        }
    }

    private record Response(HttpResponse<byte[]> inner, HttpHeaders getHeaders, InputStream getBody)
            implements ClientHttpResponse {
        static Response to(java.net.http.HttpRequest request) throws IOException {
            try {
                HttpResponse<byte[]> inner = HTTP.send(request, HttpResponse.BodyHandlers.ofByteArray());
                HttpHeaders headers = new HttpHeaders();
                inner.headers().map().forEach(headers::put);
                return new Response(inner, headers, new ByteArrayInputStream(inner.body()));
            } catch (InterruptedException error) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException();
            }
        }

        public HttpStatus getStatusCode() { return HttpStatus.valueOf(inner.statusCode()); }
        public int getRawStatusCode() { return inner.statusCode(); }
        public String getStatusText() { return ""; }
        public void close() {}
    }
}
