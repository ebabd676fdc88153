package shim;

import java.util.LinkedHashSet;
import java.util.Set;
import javassist.CannotCompileException;
import javassist.ClassPool;
import javassist.CtClass;
import javassist.CtMethod;
import javassist.CtNewMethod;
import javassist.expr.ExprEditor;
import javassist.expr.MethodCall;

/** Applies the patches of suite.toml, and writes the changed classes into a folder that leads the class path. */
public final class Patcher {
    private int changeCount;

    public static void main(String[] arguments) throws Exception {
        ClassPool pool = ClassPool.getDefault();
        Set<CtClass> changed = new LinkedHashSet<>();
        for (Plan.Patch patch : Plan.CURRENT.patches()) {
            CtClass type = pool.get(patch.type());
            if (new Patcher().apply(patch, type) == 0) throw new IllegalArgumentException("nothing matches " + patch);
            changed.add(type);
        }
        changed.add(emptyKerberosServer(pool));
        for (CtClass type : changed) type.writeFile(arguments[0]);
    }

    private int apply(Plan.Patch patch, CtClass type) throws CannotCompileException {
        for (CtMethod method : type.getDeclaredMethods()) {
            if (!method.getName().matches(patch.methods())) continue;
            if (patch.calls() != null) {
                replaceCalls(method, patch);
                continue;
            }
            if (patch.before() != null) method.insertBefore(patch.before());
            else method.setBody(patch.body().replace("$name", '"' + method.getName() + '"'));
            changeCount++;
        }
        return changeCount;
    }

    private void replaceCalls(CtMethod method, Plan.Patch patch) throws CannotCompileException {
        method.instrument(new ExprEditor() {
            @Override
            public void edit(MethodCall call) throws CannotCompileException {
                if (!(call.getMethodName() + call.getSignature()).matches(patch.calls())) return;
                call.replace(patch.body());
                changeCount++;
            }
        });
    }

    /** Every test of SASL loads this class, whose original needs many more jars. None of our tests starts it. */
    private static CtClass emptyKerberosServer(ClassPool pool) throws CannotCompileException {
        CtClass type = pool.makeClass("kafka.security.minikdc.MiniKdc");
        type.addMethod(CtNewMethod.make("public static java.util.Properties createConfig() { return null; }", type));
        return type;
    }
}
