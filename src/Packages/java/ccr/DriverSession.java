package ccr;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
import org.postgresql.core.BaseConnection;
import org.postgresql.core.TransactionState;

/** Moves a connection of PostgreSQL's driver between transactions. JDBC itself does not show an open BEGIN. */
final class DriverSession {
    private static final String UNKNOWN_SETTING = "42704", IN_DOUBT = "?";

    private final BaseConnection driver;
    private String joined;

    DriverSession(Connection pooled) throws SQLException {
        driver = pooled.unwrap(BaseConnection.class);
    }

    static void checkMembers() {
        try {
            BaseConnection.class.getMethod("execSQLUpdate", String.class);
            BaseConnection.class.getMethod("getTransactionState").getReturnType().getField("IDLE");
        } catch (NoSuchMethodException | NoSuchFieldException error) {
            throw new IllegalStateException("This version of PostgreSQL's JDBC driver lacks a member that Ccr needs: "
                + error.getMessage() + ". Use the latest versions of the driver and of ccr-client.", error);
        }
    }

    static boolean isBehind(Connection pooled) throws SQLException {
        return pooled.isWrapperFor(BaseConnection.class);
    }

    boolean isJoined() {
        return joined != null;
    }

    /** Joins the token's transaction, or with null leaves the last one. */
    void moveTo(String token) throws SQLException {
        if (Objects.equals(joined, token)) {
            return;
        }
        if (driver.getTransactionState() != TransactionState.IDLE) {
            throw new SQLException("A connection cannot enter or leave a transaction of Ccr while its own transaction "
                + "is open. Commit it or roll it back first, on the thread that has begun it.", "25001");
        }
        joined = IN_DOUBT;
        try {
            // Unlike a Statement, this method sends no BEGIN when autocommit is off.
            driver.execSQLUpdate("SET ccr_transaction = '" + Objects.requireNonNullElse(token, "") + "'");
        } catch (SQLException error) {
            if (!UNKNOWN_SETTING.equals(error.getSQLState())) {
                throw error;
            }
            joined = null;
            throw new SQLException("A transaction of Ccr cannot use " + driver.getMetaData().getURL().split("\\?")[0]
                + ". Point this data source at the sidecar.", UNKNOWN_SETTING, error);
        }
        joined = token;
    }

    /** Like a pool, this rolls back what the program has not committed. */
    void leave() throws SQLException {
        if (driver.getTransactionState() != TransactionState.IDLE) {
            driver.execSQLUpdate("ROLLBACK");
        }
        moveTo(null);
    }
}
