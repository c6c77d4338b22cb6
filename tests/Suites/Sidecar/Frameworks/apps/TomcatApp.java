// A service with plain JDBC and jakarta.servlet. It joins its pool at the first request to /join.
import ccr.*;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.servlet.ServletException;
import jakarta.servlet.http.*;
import java.sql.SQLException;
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

    static void write(String id) throws SQLException {
        try (var connection = orders.getConnection();
                var insert = connection.prepareStatement("INSERT INTO ledger VALUES (?)")) {
            insert.setString(1, id);
            insert.execute();
        }
    }
}
