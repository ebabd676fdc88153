package shim;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import javassist.util.proxy.Proxy;
import javassist.util.proxy.ProxyFactory;
import org.objenesis.ObjenesisHelper;

/** Makes an object of a class without its constructor, and lets a function stand for all of its methods. */
final class Fake {
    interface Methods {
        Object call(String name, Object[] arguments) throws Exception;
    }

    /** What Methods returns for a method that it lacks. The test then fails with "needs the JVM". */
    static final Object UNKNOWN = new Object();

    private static final Map<Class<?>, Class<?>> SUBCLASSES = new ConcurrentHashMap<>();

    static <T> T of(Class<T> type, Methods methods) {
        Object fake = ObjenesisHelper.newInstance(SUBCLASSES.computeIfAbsent(type, Fake::subclass));
        ((Proxy) fake).setHandler((self, method, original, arguments) -> {
            String name = method.getName();
            Object result = name.equals("toString") ? type.getName() : methods.call(name, arguments);
            if (result != UNKNOWN) return result;
            throw new UnsupportedOperationException("needs the JVM: " + type.getSimpleName() + "." + name);
        });
        return type.cast(fake);
    }

    /** A fake with one method. */
    static <T> T of(Class<T> type, String method, Methods body) {
        return of(type, (name, arguments) -> name.equals(method) ? body.call(name, arguments) : UNKNOWN);
    }

    private static Class<?> subclass(Class<?> type) {
        var factory = new ProxyFactory();
        if (type.isInterface()) factory.setInterfaces(new Class<?>[] {type});
        else factory.setSuperclass(type);
        // Scala compiles the default of a parameter into a method.
        factory.setFilter(method -> method.getDeclaringClass() != Object.class && !method.getName().contains("$default$"));
        return factory.createClass();
    }
}
