producers: # an external service lives in another repository; `topology env checkout` prints its client settings
  checkout: { doc: Takes orders from customers., external: true, topics: [orders] }

consumers: # add `language: python`, `java` or `rust` to generate a typed client for a service
  revenue: { doc: Turns paid orders into payments., external: true, topics: [orders], produces: [payments] }
  billing: { doc: Sends an invoice for each payment., external: true, topics: [payments] }
