// JdbcCases CASE ID: the jar with plain JDBC. Each pool has one connection, so that every checkout gets the same.
import ccr.*;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.*;
import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;

public class JdbcCases {
    static final HikariDataSource POOL = pool("orders");
    static final DataSource ORDERS = Ccr.join(POOL);

    public static void main(String[] args) throws Exception {
        String id = args[1];
        Ccr.onEnded(System.out::println);
        switch (args[0]) {
            case "sale" -> {
                DataSource stock = Ccr.join(pool("stock"));
                Ccr.run(() -> write(ORDERS, id) + write(stock, id));
            }
            case "retry" -> {
                int[] attempts = {0};
                RunOptions options = new RunOptions().isolation(RunOptions.Isolation.SERIALIZABLE).retries(1);
                Ccr.run(options, () -> {
                    Ccr.afterCommit(() -> System.out.println("hook " + Ccr.token()));
                    try (Connection db = ORDERS.getConnection(); Statement statement = db.createStatement()) {
                        statement.execute(
                            "INSERT INTO ledger VALUES ('" + id + "-' || current_setting('transaction_isolation'))");
                        return ++attempts[0] == 1 && statement.execute("DO $$ BEGIN RAISE SQLSTATE '40001'; END $$");
                    }
                });
            }
            case "connection", "statement", "rows", "metadata", "uncommitted" -> failing(() -> {
                Connection db = ORDERS.getConnection();
                db.setAutoCommit(!args[0].equals("uncommitted"));
                Statement statement = db.createStatement();
                ResultSet rows = statement.executeQuery("INSERT INTO ledger VALUES ('" + id + "') RETURNING id");
                (switch (args[0]) {
                    case "statement" -> statement.getConnection();
                    case "rows" -> rows.getStatement().getConnection();
                    case "metadata" -> db.getMetaData().getConnection();
                    default -> db;
                }).close();
                write(POOL, id + "-kept");
                throw new IllegalStateException("The work has failed.");
            });
            case "begun" -> {
                try (Connection db = ORDERS.getConnection(); Statement statement = db.createStatement()) {
                    db.setAutoCommit(false);
                    statement.execute("INSERT INTO ledger VALUES ('" + id + "-kept')");
                    failing(() -> statement.execute("INSERT INTO ledger VALUES ('" + id + "')"));
                    db.commit();
                }
            }
            case "manager" -> {
                failing(() -> {
                    write(DriverManager.getConnection(POOL.getJdbcUrl()), id);
                    return write(DriverManager.getConnection(POOL.getJdbcUrl() + "-unknown"), id);
                });
                write(DriverManager.getConnection(POOL.getJdbcUrl()), id + "-kept");
            }
            case "future" -> failing(() -> CompletableFuture.completedFuture(write(ORDERS, id)));
            case "interrupted" -> Ccr.run(() -> {
                write(ORDERS, id + "-kept");
                Thread.currentThread().interrupt();
                return null;
            });
            default -> throw new IllegalArgumentException(args[0]);
        }
    }

    static void failing(Ccr.Work<?, Exception> work) throws Exception {
        try {
            Ccr.run(work);
        } catch (TransactionError error) {
            System.out.println(error.getCause().getMessage());
        }
    }

    static HikariDataSource pool(String database) {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:postgresql://127.0.0.1:" + System.getenv("PGPORT") + "/" + database + "?user=ccr");
        pool.setMaximumPoolSize(1);
        return pool;
    }

    static int write(DataSource source, String id) throws SQLException {
        return write(source.getConnection(), id);
    }

    static int write(Connection db, String id) throws SQLException {
        try (db; PreparedStatement insert = db.prepareStatement("INSERT INTO ledger VALUES (?)")) {
            insert.setString(1, id);
            return insert.executeUpdate();
        }
    }
}
