package ccr;

import java.io.IOException;
import jakarta.servlet.AsyncContext;
import jakarta.servlet.Filter;
import jakarta.servlet.FilterChain;
import jakarta.servlet.FilterConfig;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import jakarta.servlet.http.HttpServletResponse;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;

/** Runs a request of jakarta.servlet in its caller's transaction. It must be the first filter, and needs no Spring. */
@Order(Ordered.HIGHEST_PRECEDENCE)
public final class JakartaFilter implements Filter {
    @Override
    public void init(FilterConfig config) {
        Drivers.check();
    }

    @Override
    public void doFilter(ServletRequest in, ServletResponse out, FilterChain chain)
            throws IOException, ServletException {
        HttpServletRequest request = (HttpServletRequest) in;
        HttpServletResponse response = (HttpServletResponse) out;
        String token = request.getHeader(Ccr.HEADER);
        boolean isMessage = request.getHeader(Requests.MESSAGE_HEADER) != null;
        if ((token == null && !isMessage) || Scope.current() != null) {
            chain.doFilter(request, response);
        } else if (!Requests.isToken(token, isMessage)) {
            response.sendError(HttpServletResponse.SC_BAD_REQUEST, Requests.NO_TOKEN);
        } else {
            if (Drivers.areCovered()) {
                response.setHeader(Ccr.HEADER, "joined");
            }
            Scope scope = Scope.enter(token, request.getHeader(Requests.ID_HEADER), true);
            try {
                chain.doFilter(new SynchronousRequest(request), response);
            } finally {
                scope.exit();
            }
        }
    }

    private static final class SynchronousRequest extends HttpServletRequestWrapper {
        SynchronousRequest(HttpServletRequest request) {
            super(request);
        }

        @Override
        public AsyncContext startAsync() {
            throw new IllegalStateException(Requests.NO_ASYNC);
        }

        @Override
        public AsyncContext startAsync(ServletRequest request, ServletResponse response) {
            return startAsync();
        }
    }
}
