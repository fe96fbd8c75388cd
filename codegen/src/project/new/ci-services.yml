      - uses: Swatinem/rust-cache@v2
      - name: check that the generated crates are up to date
        run: topology generate --check
      - name: run the tests of the manifest
        run: topology test --allow-empty
      - name: test the services
        run: cargo test --locked
      - name: start the system
        run: topology up --detach --wait
      # Add your integration tests here: `topology topic produce` and `topology topic tail` reach the running system.
      - name: stop the system
        if: always()
        run: topology down
