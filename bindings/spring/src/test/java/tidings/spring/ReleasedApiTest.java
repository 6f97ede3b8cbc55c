package tidings.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.Parameter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.bind.DefaultValue;

/** The artifact, the properties and the public classes of each release still exist. Maven runs this in each module. */
class ReleasedApiTest {
    private static final Path MODULE = Path.of("").toAbsolutePath();
    private static final Path RELEASES = MODULE.resolve("../../../tests/releases");
    private static final Path CLASSES = MODULE.resolve("target/classes");

    private final Set<String> facts = new TreeSet<>();

    @Test
    void eachLineOfEachReleaseStillHolds() throws Exception {
        addArtifact();
        for (Class<?> type : classes()) {
            addPublicMembers(type);
            addProperties(type);
        }
        String name = MODULE.getFileName() + ".txt";
        // Only tests/releases/freeze.py sets it.
        String newRelease = System.getenv("FREEZE_INTO");
        if (newRelease != null) {
            Files.write(Path.of(newRelease, name), facts);
            return;
        }
        List<Path> lists = frozenLists();
        assertThat(lists).isNotEmpty();
        for (Path list : lists) {
            String module = list.getFileName().toString().replace(".txt", "");
            assertThat(Files.readString(MODULE.resolve("../pom.xml"))).contains("<module>" + module + "</module>");
            if (list.endsWith(name)) {
                assertThat(facts).as("users rely on %s", list.normalize()).containsAll(Files.readAllLines(list));
            }
        }
    }

    private static List<Path> frozenLists() throws IOException {
        try (Stream<Path> files = Files.find(RELEASES, 3, (file, attributes) -> file.getParent().endsWith("spring"))) {
            return files.toList();
        }
    }

    private static List<Class<?>> classes() throws IOException {
        try (Stream<Path> files = Files.walk(CLASSES)) {
            return files.map(file -> CLASSES.relativize(file).toString())
                    .filter(file -> file.endsWith(".class"))
                    .<Class<?>>map(ReleasedApiTest::load)
                    .toList();
        }
    }

    private static Class<?> load(String file) {
        try {
            String name = file.replace(".class", "").replace('/', '.');
            return Class.forName(name, false, ReleasedApiTest.class.getClassLoader());
        } catch (ClassNotFoundException error) {
            throw new AssertionError(error);
        }
    }

    /** The group is that of the parent, and the module's own name follows the parent. */
    private void addArtifact() throws IOException {
        var names = Pattern.compile("(?s)<groupId>(.*?)<.*?</parent>\\s*<artifactId>(.*?)<");
        var found = names.matcher(Files.readString(MODULE.resolve("pom.xml")));
        assertThat(found.find()).isTrue();
        facts.add("artifact " + found.group(1) + ":" + found.group(2));
    }

    private void addPublicMembers(Class<?> type) {
        if (!isReachable(type)) {
            return;
        }
        facts.add(type.toGenericString());
        Stream.concat(Stream.<Executable>of(type.getDeclaredConstructors()), Stream.of(type.getDeclaredMethods()))
                .filter(member -> isVisible(member.getModifiers()))
                .forEach(member -> facts.add(member.toGenericString()));
        for (Field field : type.getDeclaredFields()) {
            if (isVisible(field.getModifiers())) {
                facts.add(field.toGenericString());
            }
        }
    }

    private static boolean isReachable(Class<?> type) {
        return type == null || isVisible(type.getModifiers()) && isReachable(type.getEnclosingClass());
    }

    private static boolean isVisible(int modifiers) {
        return Modifier.isPublic(modifiers) || Modifier.isProtected(modifiers);
    }

    private void addProperties(Class<?> type) {
        ConfigurationProperties bound = type.getAnnotation(ConfigurationProperties.class);
        if (bound != null) {
            addComponents(bound.value(), type);
        }
        ConditionalOnProperty condition = type.getAnnotation(ConditionalOnProperty.class);
        if (condition != null) {
            for (String name : condition.name()) {
                facts.add("property " + name + ": boolean = " + condition.matchIfMissing());
            }
        }
    }

    private void addComponents(String prefix, Class<?> settings) {
        for (Parameter component : settings.getDeclaredConstructors()[0].getParameters()) {
            String name = prefix + "." + DataObjectPropertyName.toDashedForm(component.getName());
            if (component.getType().isRecord()) {
                addComponents(name, component.getType());
                continue;
            }
            DefaultValue unset = component.getAnnotation(DefaultValue.class);
            String byDefault = unset == null ? "" : " = " + String.join(",", unset.value());
            facts.add(("property " + name + ": " + component.getParameterizedType().getTypeName() + byDefault).strip());
        }
    }
}
