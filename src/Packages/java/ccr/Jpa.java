package ccr;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Makes JPA forget the entities of a commit that was not final. It serves javax and jakarta.persistence. */
final class Jpa {
    private static final String HOLDER = "org.springframework.orm.jpa.EntityManagerHolder";
    private static final String HIBERNATE_CACHE = "org.hibernate.Cache";

    /** Each EntityManagerFactory that is a bean. */
    private static final Map<Object, Boolean> FACTORIES = Collections.synchronizedMap(new WeakHashMap<>());

    private Jpa() {
    }

    static void noteIfFactory(Object bean) {
        if (typeOf(bean, "EntityManagerFactory") != null) {
            FACTORIES.put(bean, true);
        }
    }

    static boolean isUsed() {
        return !FACTORIES.isEmpty();
    }

    /** Open-in-view binds an EntityManager to the whole request. Spring clears it only after its own rollback. */
    static void clearBoundEntityManagers() {
        for (Object resource : TransactionSynchronizationManager.getResourceMap().values()) {
            if (Libraries.isA(resource, HOLDER)) {
                Object entities = Libraries.call(resource, HOLDER, "getEntityManager");
                Libraries.call(entities, typeOf(entities, "EntityManager"), "clear");
            }
        }
    }

    /** Empties the second-level caches, which EclipseLink has by default. */
    static void evictSharedCaches() {
        for (Object factory : List.of(FACTORIES.keySet().toArray())) {
            String type = typeOf(factory, "EntityManagerFactory");
            boolean isOpen = (Boolean) Libraries.call(factory, type, "isOpen");
            Object cache = isOpen ? Libraries.call(factory, type, "getCache") : null;
            if (Libraries.isA(cache, HIBERNATE_CACHE)) {
                // Hibernate's evictAll keeps collections and queries.
                Libraries.call(cache, HIBERNATE_CACHE, "evictAllRegions");
            } else if (cache != null) {
                Libraries.call(cache, typeOf(cache, "Cache"), "evictAll");
            }
        }
    }

    private static String typeOf(Object object, String name) {
        for (String type : List.of("jakarta.persistence." + name, "javax.persistence." + name)) {
            if (Libraries.isA(object, type)) {
                return type;
            }
        }
        return null;
    }
}
