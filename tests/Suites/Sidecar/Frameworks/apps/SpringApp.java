// The application of FrameworkTest, in Spring.
package app;

import ccr.*;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.EnumSet;
import javax.servlet.*;
import javax.servlet.http.*;
import javax.sql.DataSource;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.servlet.*;
import org.springframework.beans.factory.support.BeanDefinitionBuilder;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.event.*;
import org.springframework.transaction.support.*;
import org.springframework.web.client.RestTemplate;

public class SpringApp extends HttpServlet {
    static final String BILLING = System.getenv("CCR_CALLS") + "/billing";
    static final AnnotationConfigApplicationContext CONTEXT = new AnnotationConfigApplicationContext();
    static JdbcTemplate orders, stock;
    static TransactionTemplate own;

    public static class Listener {
        @TransactionalEventListener
        public void committed(String id) {
            stock.update("INSERT INTO ledger VALUES (?)", id + "-hook");
            System.err.println("committed " + id);
        }

        @TransactionalEventListener(phase = TransactionPhase.AFTER_ROLLBACK)
        public void undone(String id) {
            System.err.println("undone " + id);
        }
    }

    public static class Early extends org.springframework.web.filter.OncePerRequestFilter {
        @Override
        protected void doFilterInternal(HttpServletRequest request, HttpServletResponse response, FilterChain chain)
                throws IOException, ServletException {
            if (request.getRequestURI().equals("/early")) response.sendRedirect("/early/");
            else chain.doFilter(request, response);
        }
    }

    public static void main(String[] args) throws Exception {
        for (String name : new String[] {"orders", "stock", "direct"}) {
            String port = System.getenv(name.equals("direct") ? "DIRECT_PORT" : "PGPORT");
            String url = "jdbc:postgresql://127.0.0.1:%s/%s?user=ccr&prepareThreshold=1";
            CONTEXT.registerBeanDefinition(name, BeanDefinitionBuilder.rootBeanDefinition(HikariDataSource.class)
                .addPropertyValue("jdbcUrl", url.formatted(port, name.replace("direct", "orders")))
                .addPropertyValue("maximumPoolSize", 3).getBeanDefinition());
        }
        CONTEXT.registerBeanDefinition("manager", BeanDefinitionBuilder
            .rootBeanDefinition(DataSourceTransactionManager.class)
            .addPropertyReference("dataSource", "orders").getBeanDefinition());
        CONTEXT.register(CcrConfiguration.class, RestTemplate.class, Listener.class);
        CONTEXT.register(TransactionalEventListenerFactory.class);
        CONTEXT.refresh();
        orders = new JdbcTemplate(CONTEXT.getBean("orders", DataSource.class));
        stock = new JdbcTemplate(CONTEXT.getBean("stock", DataSource.class));
        own = new TransactionTemplate(CONTEXT.getBean(PlatformTransactionManager.class));

        ServletContextHandler handler = new ServletContextHandler();
        for (Filter filter : new Filter[] {CONTEXT.getBean(JavaxFilter.class), new Early()}) {
            handler.addFilter(new FilterHolder(filter), "/*", EnumSet.of(DispatcherType.REQUEST));
        }
        handler.addServlet(SpringApp.class, "/*");
        Server server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(System.getenv("PORT"))));
        server.setHandler(handler);
        server.start();
    }

    @Override
    protected void doPost(HttpServletRequest request, HttpServletResponse response) throws IOException {
        String id = request.getParameter("id"), steps = request.getParameter("do");
        switch (request.getRequestURI()) {
            case "/run" -> {
                orders.update("INSERT INTO ledger VALUES (?)", id + "-before");
                String state = run(steps, id);
                orders.update("INSERT INTO ledger VALUES (?)", id + "-after");
                response.getWriter().print(state);
            }
            case "/held" -> holdConnection(id);
            case "/stream" -> {
                response.flushBuffer();
                work(steps, id);
            }
            default -> {
                work(steps, id);
                response.setStatus(Integer.parseInt(request.getParameter("status")));
            }
        }
    }

    /** One statement of one connection writes before, in and after a transaction that rolls back. */
    static void holdConnection(String id) throws IOException {
        try (var connection = orders.getDataSource().getConnection();
                var insert = connection.prepareStatement("INSERT INTO ledger VALUES (?)")) {
            insert.setString(1, id + "-before");
            insert.execute();
            insert.setString(1, id);
            try {
                Ccr.run(() -> insert.executeUpdate() + work("fail", id));
            } catch (TransactionError error) {
                insert.setString(1, id + (error.getCause() instanceof IllegalStateException ? "-after" : "-wrong"));
                insert.execute();
            }
        } catch (Exception error) {
            throw new IOException(error);
        }
    }

    static String run(String steps, String id) {
        try {
            return Ccr.run(() -> work(steps, id));
        } catch (TransactionError error) {
            return error.state.name().toLowerCase();
        }
    }

    static String work(String steps, String id) {
        RestTemplate http = CONTEXT.getBean(RestTemplate.class);
        for (String step : steps.split(",")) {
            switch (step) {
                case "write" -> {
                    orders.update("INSERT INTO ledger VALUES (?)", id);
                    stock.update("INSERT INTO ledger VALUES (?)", id);
                }
                case "hooked" -> own.execute(status -> hooked(id));
                case "undone" -> own.execute(status -> {
                    status.setRollbackOnly();
                    return hooked(id + "-undone");
                });
                case "strict" -> {
                    TransactionTemplate strict = new TransactionTemplate(own.getTransactionManager());
                    strict.setIsolationLevel(TransactionTemplate.ISOLATION_SERIALIZABLE);
                    strict.execute(status -> orders.queryForList("SELECT write_level(?)", id));
                }
                case "conflict" -> orders.execute("SELECT conflict()");
                case "call" -> http.postForObject(BILLING + "/charges/" + id, "", String.class);
                case "careless" -> http.postForObject(BILLING + "/careless", "", String.class);
                case "direct" -> new JdbcTemplate(CONTEXT.getBean("direct", DataSource.class))
                    .update("INSERT INTO ledger VALUES (?)", id);
                case "away" -> http.getForObject(BILLING + "/away/" + id, String.class);
                default -> throw new IllegalStateException("The work has failed.");
            }
        }
        return "committed";
    }

    static int hooked(String id) {
        CONTEXT.publishEvent(id);
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronizationAdapter() {
            @Override
            public void afterCommit() {
                System.err.println("committed " + id);
            }
        });
        return orders.update("INSERT INTO ledger VALUES (?)", id + "-own");
    }
}
