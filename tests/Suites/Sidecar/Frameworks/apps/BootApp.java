// The application of FrameworkTest, in Spring Boot. It configures nothing of Ccr.
package app;

import ccr.*;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.servlet.Filter;
import jakarta.servlet.http.*;
import java.io.IOException;
import java.util.Map;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.*;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.*;
import org.springframework.context.annotation.*;
import org.springframework.core.annotation.Order;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.*;
import org.springframework.transaction.event.*;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.web.bind.annotation.*;
import org.springframework.web.client.RestClient;

@SpringBootConfiguration
@EnableAutoConfiguration
@Import({BootApp.Ledger.class, BootApp.Handlers.class})
public class BootApp {
    public static void main(String[] args) {
        SpringApplication.run(BootApp.class, "--server.address=127.0.0.1", "--server.port=" + System.getenv("PORT"));
    }

    @Bean @Primary HikariDataSource orders() { return pool("PGPORT", "orders"); }
    @Bean HikariDataSource stock() { return pool("PGPORT", "stock"); }
    @Bean HikariDataSource direct() { return pool("DIRECT_PORT", "orders"); }

    @Bean
    @Order(0)
    Filter early() {
        return (request, response, chain) -> {
            if (!((HttpServletRequest) request).getRequestURI().equals("/early")) chain.doFilter(request, response);
            else ((HttpServletResponse) response).sendRedirect("/early/");
        };
    }

    static HikariDataSource pool(String port, String database) {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:postgresql://127.0.0.1:%s/%s?user=ccr".formatted(System.getenv(port), database));
        pool.setMaximumPoolSize(3);
        return pool;
    }

    public static class Ledger {
        @Autowired Map<String, HikariDataSource> pools;
        @Autowired JdbcTemplate orders;
        @Autowired ApplicationEventPublisher events;

        public void write(String database, String id) {
            new JdbcTemplate(pools.get(database)).update("INSERT INTO ledger VALUES (?)", id);
        }

        @Transactional
        public void hooked(String id, boolean keeps) {
            write("orders", id + "-own");
            events.publishEvent(id);
            if (!keeps) TransactionAspectSupport.currentTransactionStatus().setRollbackOnly();
        }

        @Transactional(isolation = Isolation.SERIALIZABLE)
        public void strict(String id) {
            orders.queryForList("SELECT write_level(?)", id);
        }

        @TransactionalEventListener
        public void committed(String id) {
            write("stock", id + "-hook");
            System.err.println("committed " + id);
        }

        @TransactionalEventListener(phase = TransactionPhase.AFTER_ROLLBACK)
        public void undone(String id) {
            System.err.println("undone " + id);
        }
    }

    @RestController
    public static class Handlers {
        @Autowired Ledger ledger;
        @Autowired JdbcTemplate orders;
        final RestClient billing;

        Handlers(RestClient.Builder builder) {
            billing = builder.baseUrl(Ccr.CALLS + "/billing").build();
        }

        @PostMapping("/run")
        String run(@RequestParam("id") String id, @RequestParam("do") String[] steps) {
            ledger.write("orders", id + "-before");
            try {
                return Ccr.run(() -> work(id, steps));
            } catch (TransactionError error) {
                return error.state.name().toLowerCase();
            } finally {
                ledger.write("orders", id + "-after");
            }
        }

        @PostMapping({"/work", "/stream"})
        void serve(HttpServletRequest request, HttpServletResponse response) throws IOException {
            if (request.getRequestURI().equals("/stream")) response.flushBuffer();
            work(request.getParameter("id"), request.getParameter("do").split(","));
            response.setStatus(Integer.parseInt(request.getParameter("status")));
        }

        String work(String id, String[] steps) {
            for (String step : steps) {
                switch (step) {
                    case "write" -> {
                        ledger.write("orders", id);
                        ledger.write("stock", id);
                    }
                    case "hooked" -> ledger.hooked(id, true);
                    case "undone" -> ledger.hooked(id + "-undone", false);
                    case "strict" -> ledger.strict(id);
                    case "conflict" -> orders.execute("SELECT conflict()");
                    case "call" -> billing.post().uri("/charges/" + id).retrieve().body(String.class);
                    case "careless" -> billing.post().uri("/careless").retrieve().body(String.class);
                    case "direct" -> ledger.write("direct", id);
                    case "away" -> billing.get().uri("/away/" + id).retrieve().body(String.class);
                    default -> throw new IllegalStateException("The work has failed.");
                }
            }
            return "committed";
        }
    }
}
