// JdbcTransactions.java ID: commits the row ID-kept in orders, and no other row.
import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;

class JdbcTransactions {
    public static void main(String[] args) throws SQLException {
        String url = "jdbc:postgresql://127.0.0.1:" + System.getenv("PGPORT") + "/orders";
        for (int round = 0; round < 2; round++) { // Each connection gives its statements the same names.
            try (Connection db = DriverManager.getConnection(url, System.getenv("CCR_TOKEN"), "");
                 PreparedStatement insert = db.prepareStatement("INSERT INTO ledger (id) VALUES (?)")) {
                db.setAutoCommit(false);
                db.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
                undoBatches(db, insert, args[0] + "-undone-");
                if (round == 1) {
                    insert.setString(1, args[0] + "-kept");
                    insert.executeUpdate();
                    db.commit();
                }
                db.setReadOnly(true);
                fetchInParts(db);
                db.commit();
            }
        }
    }

    private static void undoBatches(Connection db, PreparedStatement insert, String prefix) throws SQLException {
        for (int n = 0; n < 1000; n++) {
            insert.setString(1, prefix + n);
            insert.addBatch();
        }
        check(insert.executeBatch().length == 1000, "The batch is incomplete.");
        insert.addBatch();
        try {
            insert.executeBatch();
            check(false, "The duplicate was accepted.");
        } catch (BatchUpdateException duplicate) {
            check(duplicate.getSQLState().equals("23505"), duplicate.toString());
        }
        db.rollback();
    }

    /** The last row would fail, so the query works only if the driver fetches it in parts. */
    private static void fetchInParts(Connection db) throws SQLException {
        try (Statement query = db.createStatement()) {
            query.setFetchSize(50);
            ResultSet rows = query.executeQuery("SELECT n, 1 / (1000 - n) FROM generate_series(1, 1000) n");
            for (int n = 1; n <= 500; n++) {
                check(rows.next() && rows.getInt(1) == n, "Row " + n + " is missing.");
            }
        }
    }

    private static void check(boolean holds, String otherwise) {
        if (!holds) {
            throw new AssertionError(otherwise);
        }
    }
}
