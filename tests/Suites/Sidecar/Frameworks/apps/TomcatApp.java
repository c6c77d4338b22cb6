// A service with plain JDBC and jakarta.servlet. It joins its pool at the first request to /join.
import ccr.*;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.*;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.time.Instant;
import javax.sql.DataSource;
import org.apache.catalina.Context;
import org.apache.catalina.startup.Tomcat;
import org.apache.tomcat.util.descriptor.web.*;

public class TomcatApp extends HttpServlet {
    static final HikariDataSource POOL = new HikariDataSource();
    static volatile DataSource orders = POOL;

    public static void main(String[] args) throws Exception {
        POOL.setJdbcUrl("jdbc:postgresql://127.0.0.1:" + System.getenv("PGPORT") + "/orders?user=ccr");
        Ccr.onEnded(outcome -> System.err.println("ended " + outcome));
        Tomcat tomcat = new Tomcat();
        tomcat.setPort(Integer.parseInt(System.getenv("PORT")));
        tomcat.getConnector().setProperty("address", "127.0.0.1");
        Context context = tomcat.addContext("", null);
        Tomcat.addServlet(context, "app", new TomcatApp()).setAsyncSupported(true);
        context.addServletMappingDecoded("/*", "app");
        FilterDef filter = new FilterDef();
        filter.setFilterName("ccr");
        filter.setFilterClass("ccr.JakartaFilter");
        filter.setAsyncSupported("true");
        context.addFilterDef(filter);
        FilterMap everything = new FilterMap();
        everything.setFilterName("ccr");
        everything.addURLPattern("/*");
        context.addFilterMap(everything);
        tomcat.start();
        tomcat.getServer().await();
    }

    @Override
    protected void doPost(HttpServletRequest request, HttpServletResponse response) throws ServletException {
        String id = request.getParameter("id");
        try {
            switch (request.getRequestURI()) {
                case "/join" -> orders = Ccr.join(POOL);
                case "/async" -> request.startAsync().complete();
                case "/order" -> response.getWriter().print(order(id, request.getParameter("text")));
                case "/receipts" -> insert("INSERT INTO receipts VALUES (?, now())", bodyOf(request));
                case "/refunds" -> System.err.println(
                    "refunded " + bodyOf(request).split(" ")[0] + " " + request.getHeader("ccr-message"));
                case "/late" -> {
                    write(id);
                    response.getOutputStream().close();
                    try {
                        Thread.sleep(500);
                        write(id + "-late");
                        Ccr.afterCommit(() -> System.err.println("committed " + id));
                    } catch (SQLException error) {
                        System.err.println("refused " + id);
                    }
                }
                default -> {
                    write(id);
                    Ccr.afterCommit(() -> System.err.println("committed " + id));
                }
            }
        } catch (Exception error) {
            throw new ServletException(error);
        }
    }

    /** The order of PackageTests. */
    static String order(String id, String text) {
        if (orders == POOL) {
            orders = Ccr.join(POOL);
        }
        try {
            return Ccr.run(() -> {
                try (var db = orders.getConnection()) {
                    Messages.compensated(db, "app/refunds", text, key -> System.err.printf("charged %s %s%n", id, key));
                    Messages.send(db, "app/receipts", text, id, Instant.now().plusSeconds(3));
                    Messages.send(db, "app/receipts", text);
                }
                if (id.endsWith("undone")) {
                    throw new IllegalStateException("The work has failed.");
                }
                return "committed";
            });
        } catch (TransactionError | SQLException error) {
            return "failed";
        }
    }

    static String bodyOf(HttpServletRequest request) throws IOException {
        return new String(request.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    static void write(String id) throws SQLException {
        insert("INSERT INTO ledger VALUES (?)", id);
    }

    static void insert(String sql, String value) throws SQLException {
        try (var connection = orders.getConnection(); var insert = connection.prepareStatement(sql)) {
            insert.setString(1, value);
            insert.execute();
        }
    }
}
