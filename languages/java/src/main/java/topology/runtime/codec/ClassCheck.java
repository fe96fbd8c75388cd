// Words the errors about an existing class that does not fit the schema to which it is bound.

package topology.runtime.codec;

record ClassCheck(Contract contract, Class<?> type) {
    IllegalArgumentException refusal(String reason) {
        return new IllegalArgumentException(
                "cannot bind class `" + type.getName() + "` to schema `" + contract.name() + "`: " + reason);
    }

    /** Fails unless the schema and the class have the same description of something. */
    void requireSame(String path, Object inSchema, Object inClass) {
        if (!inSchema.equals(inClass)) {
            throw refusal("at `" + path + "`, the schema has " + inSchema + ", but the class has " + inClass
                    + "\n  help: compile the class and the library from the same version of the schema");
        }
    }
}
