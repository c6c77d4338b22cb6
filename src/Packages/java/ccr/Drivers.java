package ccr;

import java.util.List;

/** Whether Ccr can join the program's drivers for PostgreSQL. The work of any other would commit by itself. */
final class Drivers {
    private static final boolean HAS_JDBC = Libraries.has("org.postgresql.Driver");
    private static final List<String> OTHERS = List.of(
        "io.r2dbc.postgresql.PostgresqlConnectionFactory",
        "io.vertx.pgclient.PgConnection",
        "com.github.jasync.sql.db.postgresql.PostgreSQLConnection",
        "com.impossibl.postgres.jdbc.PGDriver");

    private static volatile boolean checked;
    private static volatile boolean hasJoined;

    private Drivers() {
    }

    static void check() {
        if (!checked) {
            checkOnce();
        }
    }

    private static synchronized void checkOnce() {
        if (checked) {
            return;
        }
        for (String driver : OTHERS) {
            if (Libraries.has(driver)) {
                throw new IllegalStateException("Ccr cannot join the driver " + driver + ", so its work would commit "
                    + "by itself. Remove it from the class path, and use PostgreSQL's JDBC driver.");
            }
        }
        if (HAS_JDBC) {
            DriverSession.checkMembers();
            JoiningDriver.register();
        }
        checked = true;
    }

    static boolean hasJdbc() {
        return HAS_JDBC;
    }

    static void noteJoinedDataSource() {
        check();
        hasJoined = true;
    }

    /** False if the program has the JDBC driver, and has given Ccr none of its data sources. */
    static boolean areCovered() {
        return hasJoined || !HAS_JDBC;
    }
}
