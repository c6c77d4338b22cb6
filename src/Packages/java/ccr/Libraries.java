package ccr;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.LinkedHashSet;
import java.util.Set;

/** Finds the application's libraries by name, because each is optional, and some have changed their packages. */
final class Libraries {
    static final boolean SPRING_TRANSACTIONS = has("org.springframework.transaction.PlatformTransactionManager");

    private static final ClassValue<Set<Class<?>>> SUPERTYPES = new ClassValue<>() {
        @Override
        protected Set<Class<?>> computeValue(Class<?> type) {
            Set<Class<?>> all = new LinkedHashSet<>(Set.of(type));
            if (type.getSuperclass() != null) {
                all.addAll(get(type.getSuperclass()));
            }
            for (Class<?> implemented : type.getInterfaces()) {
                all.addAll(get(implemented));
            }
            return all;
        }
    };

    private Libraries() {
    }

    static boolean has(String className) {
        return Libraries.class.getClassLoader().getResource(className.replace('.', '/') + ".class") != null;
    }

    /** The class itself, its superclasses and all their interfaces. */
    static Set<Class<?>> supertypes(Class<?> type) {
        return SUPERTYPES.get(type);
    }

    static boolean isA(Object object, String className) {
        return find(object, className) != null;
    }

    /** Calls a public method of the named type. No other method has that name and that number of parameters. */
    static Object call(Object target, String className, String name, Object... arguments) {
        for (Method method : find(target, className).getMethods()) {
            if (method.getName().equals(name) && method.getParameterCount() == arguments.length) {
                try {
                    return method.invoke(target, arguments);
                } catch (InvocationTargetException error) {
                    throw error.getCause() instanceof RuntimeException own ? own : new IllegalStateException(error);
                } catch (IllegalAccessException error) {
                    throw new IllegalStateException(error);
                }
            }
        }
        throw new IllegalStateException("Ccr needs " + className + "." + name + ". Use a newer ccr-client.");
    }

    private static Class<?> find(Object object, String className) {
        return object == null ? null : supertypes(object.getClass()).stream()
            .filter(type -> type.getName().equals(className)).findFirst().orElse(null);
    }
}
