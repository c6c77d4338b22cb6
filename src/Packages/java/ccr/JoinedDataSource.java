package ccr;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;

/** A data source that hands out joined connections. It answers isWrapperFor with true for this class. */
final class JoinedDataSource {
    private JoinedDataSource() {
    }

    static DataSource of(DataSource pool) {
        Drivers.noteJoinedDataSource();
        return (DataSource) Proxies.of(pool, (proxy, method, arguments) -> invoke(pool, proxy, method, arguments));
    }

    static boolean isBehind(DataSource source) {
        try {
            return source != null && source.isWrapperFor(JoinedDataSource.class);
        } catch (SQLException error) {
            return false;
        }
    }

    static Object invoke(DataSource pool, Object proxy, Method method, Object[] arguments) throws Throwable {
        if (method.getName().equals("isWrapperFor") && arguments[0] == JoinedDataSource.class) {
            return true;
        }
        if (method.getName().equals("unwrap") && ((Class<?>) arguments[0]).isInstance(proxy)) {
            return proxy;
        }
        Object result = JoiningDriver.forwardToPool(pool, method, arguments);
        return result instanceof Connection connection ? JoinedConnection.of(connection) : result;
    }
}
