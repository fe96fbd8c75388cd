-- Drives the language server through Neovim's client. The configuration from the manual precedes this script.

local function wait(what, condition)
  assert(vim.wait(30000, condition, 10), 'timed out waiting for ' .. what)
end

local function errors()
  return vim.diagnostic.get(0, { severity = vim.diagnostic.severity.ERROR })
end

local function ask(method, pattern, extra)
  assert(vim.fn.search(pattern, 'cw') > 0, pattern)
  local client = vim.lsp.get_clients({ bufnr = 0 })[1]
  local params = vim.tbl_extend('force', vim.lsp.util.make_position_params(0, client.offset_encoding), extra or {})
  local response = assert(client:request_sync('textDocument/' .. method, params, 30000, 0))
  assert(not response.err, vim.inspect(response.err))
  return response.result
end

vim.cmd.edit('teams/billing.yaml')
wait('the unknown key', function() return #errors() == 1 end)
assert(errors()[1].code == 'manifest::unknown-key', vim.inspect(errors()))

vim.fn.search('instanses')
vim.lsp.buf.code_action({ apply = true })
wait('the quick fix', function() return #errors() == 0 end)

vim.api.nvim_buf_set_lines(0, -1, -1, true, { '  audit: { topics: [or' })
wait('the syntax error', function() return #errors() > 0 end)
assert(ask('completion', '\\[o\\zsr$')[1].label == 'orders')
vim.api.nvim_buf_set_lines(0, -2, -1, true, {})
wait('the syntax error to disappear', function() return #errors() == 0 end)

local hover = ask('hover', 'orders').contents.value
assert(hover:find('read by: `billing`', 1, true) and hover:find('partitions: 6', 1, true), hover)
local definition = ask('definition', 'orders')[1]
assert(vim.endswith(definition.uri, '/topology.yaml') and definition.range.start.line == 4, vim.inspect(definition))
assert(#ask('references', 'orders', { context = { includeDeclaration = true } }) == 2)

vim.lsp.buf.rename('purchases')
wait('the rename', function() return vim.fn.search('purchases', 'cnw') > 0 end)
vim.cmd('silent wall')
