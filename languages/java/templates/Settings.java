{{doc}}
public record Settings({{components}}) {
    /** Reads {@code TOPOLOGY_SETTING_*} from a map, and fails with {@link ServiceException}. */
    public static Settings from(Map<String, String> variables) {
        return SettingsReader.read(variables, Settings::read);
    }

    private static Settings read(SettingsReader in) {
        return new Settings({{reads}});
    }
}

/** Reads the settings of this process, or prints the problems of its variables and exits with code 1. */
public static Settings settings() {
    return SettingsReader.readOrExit(Settings::read, List.of({{others}}));
}
