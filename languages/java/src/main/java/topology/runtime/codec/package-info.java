/** The encodings of Avro, Protobuf and JSON Schema. Generated types call them; applications rarely do. */
@NullMarked
package topology.runtime.codec;

import org.jspecify.annotations.NullMarked;
