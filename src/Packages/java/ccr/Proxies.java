package ccr;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Proxy;

/** Proxies of JDBC's objects. They have all interfaces of their targets, so that a cast to PGConnection still works. */
final class Proxies {
    private static final ClassValue<Class<?>[]> INTERFACES = new ClassValue<>() {
        @Override
        protected Class<?>[] computeValue(Class<?> type) {
            return Libraries.supertypes(type).stream()
                .filter(one -> one.isInterface() && !one.isSealed() && Modifier.isPublic(one.getModifiers()))
                .filter(one -> one.getModule().isExported(one.getPackageName()))
                .toArray(Class<?>[]::new);
        }
    };

    private Proxies() {
    }

    static Object of(Object target, InvocationHandler handler) {
        return Proxy.newProxyInstance(
            target.getClass().getClassLoader(),
            INTERFACES.get(target.getClass()),
            (proxy, method, arguments) -> switch (method.getName()) {
                case "equals" -> proxy == arguments[0];
                case "hashCode" -> System.identityHashCode(proxy);
                case "toString" -> target.toString();
                default -> handler.invoke(proxy, method, arguments);
            });
    }

    static Object forward(Object target, Method method, Object[] arguments) throws Throwable {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException error) {
            throw error.getCause();
        }
    }
}
