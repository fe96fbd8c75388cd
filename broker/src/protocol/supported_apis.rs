//! The APIs and versions that the broker supports.

/// An API key with its minimum and maximum supported version.
pub(crate) type Api = (i16, i16, i16);

/// Every supported API with the versions of Kafka 4.3, sorted by key.
pub(crate) const SUPPORTED_APIS: &[Api] = &[
    (0, 0, 13), // Produce
    (1, 4, 18), // Fetch
    (2, 1, 11), // ListOffsets
    (3, 0, 13), // Metadata
    (8, 2, 10), // OffsetCommit
    (9, 1, 10), // OffsetFetch
    (10, 0, 6), // FindCoordinator
    (11, 0, 9), // JoinGroup
    (12, 0, 4), // Heartbeat
    (13, 0, 5), // LeaveGroup
    (14, 0, 5), // SyncGroup
    (15, 0, 6), // DescribeGroups
    (16, 0, 5), // ListGroups
    (17, 0, 1), // SaslHandshake
    (18, 0, 4), // ApiVersions
    (19, 2, 7), // CreateTopics
    (20, 1, 6), // DeleteTopics
    (21, 0, 2), // DeleteRecords
    (22, 0, 5), // InitProducerId
    (23, 2, 4), // OffsetForLeaderEpoch
    (24, 0, 5), // AddPartitionsToTxn
    (25, 0, 4), // AddOffsetsToTxn
    (26, 0, 5), // EndTxn
    (27, 1, 2), // WriteTxnMarkers
    (28, 0, 5), // TxnOffsetCommit
    (29, 1, 3), // DescribeAcls
    (30, 1, 3), // CreateAcls
    (31, 1, 3), // DeleteAcls
    (32, 1, 4), // DescribeConfigs
    (33, 0, 2), // AlterConfigs
    (34, 1, 2), // AlterReplicaLogDirs
    (35, 1, 5), // DescribeLogDirs
    (36, 0, 2), // SaslAuthenticate
    (37, 0, 3), // CreatePartitions
    (42, 0, 2), // DeleteGroups
    (43, 0, 2), // ElectLeaders
    (44, 0, 1), // IncrementalAlterConfigs
    (45, 0, 1), // AlterPartitionReassignments
    (46, 0, 0), // ListPartitionReassignments
    (47, 0, 0), // OffsetDelete
    (48, 0, 1), // DescribeClientQuotas
    (49, 0, 1), // AlterClientQuotas
    (50, 0, 0), // DescribeUserScramCredentials
    (51, 0, 0), // AlterUserScramCredentials
    (55, 0, 2), // DescribeQuorum
    (57, 0, 2), // UpdateFeatures
    (60, 0, 2), // DescribeCluster
    (61, 0, 0), // DescribeProducers
    (64, 0, 0), // UnregisterBroker
    (65, 0, 0), // DescribeTransactions
    (66, 0, 2), // ListTransactions
    (68, 0, 1), // ConsumerGroupHeartbeat
    (69, 0, 1), // ConsumerGroupDescribe
    (71, 0, 0), // GetTelemetrySubscriptions
    (72, 0, 0), // PushTelemetry
    (74, 0, 1), // ListConfigResources
    (75, 0, 0), // DescribeTopicPartitions
    (76, 1, 1), // ShareGroupHeartbeat
    (77, 1, 1), // ShareGroupDescribe
    (78, 1, 2), // ShareFetch
    (79, 1, 2), // ShareAcknowledge
    (80, 0, 1), // AddRaftVoter
    (81, 0, 0), // RemoveRaftVoter
    (90, 0, 1), // DescribeShareGroupOffsets
    (91, 0, 0), // AlterShareGroupOffsets
    (92, 0, 0), // DeleteShareGroupOffsets
];

/// Whether a version of an API is supported. As in Kafka, `Produce` advertises version 0 but requires at least version
/// 3 (KAFKA-18659).
pub(crate) fn is_supported(key: i16, version: i16) -> bool {
    let covers = |(api, min, max): &Api| *api == key && (*min..=*max).contains(&version);
    SUPPORTED_APIS.iter().any(covers) && !(key == 0 && version < 3)
}
